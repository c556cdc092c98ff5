// Package trust manages how gateways and the control plane authenticate each other: join
// tokens, certificates and their authorities, and the keys that sign orders, with their
// rotation.
package trust

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/operators"
	"andon/internal/lib/bus"
	"andon/internal/lib/credential"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	operators *operators.Service
	signers   signers
	unknown   map[string]bool // gateways that listUnknown has listed; guarded by mu
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, operators *operators.Service) *Service {
	return &Service{Core: c, fleet: fleet, operators: operators, unknown: map[string]bool{}}
}

// Module returns the package's routes, actions, clock, message handlers and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Get("/api/v1/signing-keys", "signing-key.read", c.getSigningKeys).
				Doc("listSigningKeys", "List the keys that sign orders, oldest first, and the gateways that trust the current one").Gives(200, api.SigningKeyList{}, "The keys"),
			core.PostBody("/api/v1/signing-keys/rotate", "signing-key.rotate", c.postRotate).
				Doc("rotateSigningKey", "Replace the key that signs orders", "Both keys sign the succession. From then on the new key signs, and gateways that know the succession refuse the old one. A gateway that was offline follows the succession from the key that it trusts. If a key does not answer, the rotation is completed as soon as it does.").Gives(200, api.SigningKeyList{}, "The keys after the change").MayWait(),
			core.PostBody("/api/v1/signing-keys/{id}/revoke", "signing-key.revoke", c.postRevokeSigner).
				Doc("revokeSigningKey", "Revoke a replaced signing key because others may have it", "Gateways that only trust this key cannot follow to the current one: they keep their last order until you set the current key in their gateway.trust.").
				In("id", "of the key").Gives(200, api.SigningKeyList{}, "The keys after the change"),
			core.Get("/api/v1/ca", "ca.read", c.getCA).
				Doc("showCA", "Get the installation's certificate authorities, which gateways depend on them, and when they expire").Gives(200, api.CAList{}, "The authorities"),
			core.Post("/api/v1/ca/rotate", "ca.rotate", c.postRotateCA).
				Doc("rotateCA", "Replace the certificate authority", "For administrators, with a step-up. Both authorities are trusted from then on. The new one issues gateways' certificates after issues_in. The old one is withdrawn after withdraw_in once nothing depends on it, or by command.").
				Takes(api.NewCA{}).Gives(200, api.CAList{}, "The authorities after the change").MayWait(),
			core.Post("/api/v1/ca/{fingerprint}/withdraw", "ca.withdraw", c.postWithdrawCA).
				Doc("withdrawCA", "Withdraw one of two certificate authorities", "For administrators, with a step-up. This cannot be undone. Withdrawing the new one cancels the rotation. If gateways still depend on the authority, the error names them; with cut_off they are cut off and have to join again.").
				In("fingerprint", "of the authority; at least 8 characters of it").Takes(api.CAWithdrawal{}).Gives(200, api.CAList{}, "The authorities after the change").
				MayWait(),
			core.OpenPost("/api/v1/join/authorities", "", c.postAuthorities).
				Doc("joinAuthorities", "For gateways: get the certificate authorities to trust", "Over TLS, with the gateway's current certificate.").
				Gives(200, api.JoinAuthorities{}, "The authorities"),
			core.Get("/api/v1/ledger", "ledger.read", c.getLedger).
				Doc("getLedger", "Get the ledger's size and public keys").Gives(200, api.Ledger{}, "Its size and keys"),
			core.Post("/api/v1/join-tokens", "join_token.create", c.postJoinToken).
				Doc("createJoinToken", "Create a token with which one gateway can join once", "For administrators. Its text contains the control plane's address and the fingerprint to verify it, so the gateway needs nothing else.").
				Takes(api.NewJoinToken{}).Gives(201, api.JoinToken{}, "The token; its text is only shown once"),
			core.Get("/api/v1/join-tokens", "join_token.read", c.getJoinTokens).
				Doc("listJoinTokens", "List the latest 1,000 join tokens, oldest first, without their text").Gives(200, api.JoinTokenList{}),
			core.Delete("/api/v1/join-tokens/{id}", "join_token.revoke", c.deleteJoinToken).
				Doc("revokeJoinToken", "Revoke an unused join token").In("id", "of the token").
				Reason(true).Gives(200, api.JoinToken{}, "The revoked token"),
			core.Get("/api/v1/credentials", "credential.read", c.getCredentials).
				Doc("listCredentials", "List the credentials of gateways, in the order of issue").Query("after", "continue after this id").
				Number("limit", "page size, default 100", 1, 1000).Gives(200, api.CredentialList{}),
			core.PostBody("/api/v1/points/{name}/revoke", "credential.revoke", c.postRevoke).
				Doc("revokeCredential", "Revoke a gateway's access", "Its connections end at once, its certificate is refused, and open join tokens for its name are revoked. It gets no new lease, so its models follow their on_stale setting once the current lease has run out. It needs a new join token to come back.").
				In("name", "of the gateway").Gives(200, api.Credential{}, "The revoked credential").
				Gives(204, nil, "There were only join tokens; they were revoked"),
			core.OpenPost("/api/v1/join", "", c.postJoin).
				Doc("join", "For gateways: join with a token", "A token works once. A repeated request with the same key gets the same answer until the token expires.").
				Takes(api.Join{}).Gives(201, credential.Grant{}, "Everything that the gateway needs"),
			core.OpenPost("/api/v1/join/renew", "", c.postRenew).
				Doc("renewCredential", "For gateways: renew the certificate", "Over TLS, with the current certificate, for the same key. The body is optional.").
				Takes(api.Renew{}).Gives(200, credential.Grant{}, "Everything that the gateway needs"),
		},
		Actions: map[string]core.Action{
			"rekey":        core.TypedAction(c.doRekey),
			doesAnnounceCA: core.TypedAction(c.doAnnounceCA),
			doesWithdrawCA: core.TypedAction(c.doWithdrawCA),
		},
		Clock: c.caClock,
		Bus: map[string]func(bus.Msg){
			order.SubjectSuccessions: c.onSuccessions,
		},
		Jobs: []core.Job{{Name: "signing keys", Run: c.keepSigning}},
	}
}
