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
				Doc("listSigningKeys", "List the policy signing keys, oldest first, and the gateways that trust the current key").Gives(200, api.SigningKeyList{}, "The keys"),
			core.PostBody("/api/v1/signing-keys/rotate", "signing-key.rotate", c.postRotate).
				Doc("rotateSigningKey", "Rotate the policy signing key", "The old and new keys both sign the change. Gateways then accept only the new key, and an offline gateway catches up when it reconnects. If either key is unavailable, the rotation completes when the key is available again.").Gives(200, api.SigningKeyList{}, "The keys after the change").MayWait(),
			core.PostBody("/api/v1/signing-keys/{id}/revoke", "signing-key.revoke", c.postRevokeSigner).
				Doc("revokeSigningKey", "Revoke a former signing key that may be compromised", "Gateways that trust only this key can no longer switch to the current key. They keep their last policy until you set the current key in gateway.trust.").
				In("id", "ID of the key").Gives(200, api.SigningKeyList{}, "The keys after the change"),
			core.Get("/api/v1/ca", "ca.read", c.getCA).
				Doc("showCA", "Get the installation's certificate authorities, which gateways depend on them, and when they expire").Gives(200, api.CAList{}, "The authorities"),
			core.Post("/api/v1/ca/rotate", "ca.rotate", c.postRotateCA).
				Doc("rotateCA", "Replace the certificate authority", "Requires an administrator who has recently verified their identity. Both authorities are trusted during the rotation. The new one starts issuing gateway certificates after issues_in. The old one is withdrawn after withdraw_in if nothing uses it, or when you withdraw it.").
				Takes(api.NewCA{}).Gives(200, api.CAList{}, "The authorities after the change").MayWait(),
			core.Post("/api/v1/ca/{fingerprint}/withdraw", "ca.withdraw", c.postWithdrawCA).
				Doc("withdrawCA", "Withdraw the old or new certificate authority of a rotation", "Requires an administrator who has recently verified their identity, and cannot be undone. Withdrawing the new authority cancels the rotation. The request fails if gateways still use the authority, unless you set cut_off, which makes them join again.").
				In("fingerprint", "fingerprint of the certificate authority, or at least its first 8 characters").Takes(api.CAWithdrawal{}).Gives(200, api.CAList{}, "The authorities after the change").
				MayWait(),
			core.OpenPost("/api/v1/join/authorities", "", c.postAuthorities).
				Doc("joinAuthorities", "For gateways: get the certificate authorities to trust", "Send this request over TLS with the gateway's current certificate.").
				Gives(200, api.JoinAuthorities{}, "The authorities"),
			core.Get("/api/v1/ledger", "ledger.read", c.getLedger).
				Doc("getLedger", "Get the size and public keys of the audit log").Gives(200, api.Ledger{}, "The number of entries and the public keys"),
			core.Post("/api/v1/join-tokens", "join_token.create", c.postJoinToken).
				Doc("createJoinToken", "Create a one-time token that lets a gateway join", "Requires an administrator. The token contains the control plane's URL and certificate fingerprint, so the gateway needs nothing else to connect.").
				Takes(api.NewJoinToken{}).Gives(201, api.JoinToken{}, "The join token, whose secret is shown only once"),
			core.Get("/api/v1/join-tokens", "join_token.read", c.getJoinTokens).
				Doc("listJoinTokens", "List the latest 1,000 join tokens, oldest first, without their secrets", "A join secret is listed with the gateway name *, and has no expiry time.").Gives(200, api.JoinTokenList{}),
			core.Delete("/api/v1/join-tokens/{id}", "join_token.revoke", c.deleteJoinToken).
				Doc("revokeJoinToken", "Revoke an unused join token, or the join secret").In("id", "ID of the token").
				Reason(true).Gives(200, api.JoinToken{}, "The revoked token"),
			core.Get("/api/v1/credentials", "credential.read", c.getCredentials).
				Doc("listCredentials", "List the gateway credentials from one-time tokens, oldest first").Query("after", "ID of the last item on the previous page").
				Number("limit", "page size, default 100", 1, 1000).Gives(200, api.CredentialList{}),
			core.PostBody("/api/v1/points/{name}/revoke", "credential.revoke", c.postRevoke).
				Doc("revokeCredential", "Revoke a gateway's access", "The gateway is disconnected immediately, and its certificate and unused join tokens are revoked. Once its policy is considered stale, each model follows its on_stale setting. The gateway needs a new join token to reconnect.").
				In("name", "name of the gateway").Gives(200, api.Credential{}, "The revoked credential").
				Gives(204, nil, "The gateway had only unused join tokens, which were revoked"),
			core.OpenPost("/api/v1/join", "", c.postJoin).
				Doc("join", "For gateways: join with a token", "A join token works once. Retrying with the same private key returns the same response until the token expires.").
				Takes(api.Join{}).Gives(201, credential.Grant{}, "The gateway's certificate and connection settings"),
			core.OpenPost("/api/v1/join/pin", "", c.postPin).
				Doc("joinPin", "For gateways: verify the control plane before joining with the join secret").
				Takes(credential.PinRequest{}).Gives(200, credential.PinProof{}, "The certificate's fingerprint, authenticated with the join secret"),
			core.OpenPost("/api/v1/join/leave", "", c.postLeave).
				Doc("leave", "For gateways: leave the list of gateways after shutting down", "Send this request over TLS with a certificate that came from the join secret.").
				Gives(204, nil, "The gateway is no longer listed"),
			core.OpenPost("/api/v1/join/renew", "", c.postRenew).
				Doc("renewCredential", "For gateways: renew the certificate", "Send this request over TLS with the current certificate. The new certificate is for the same key. The body is optional.").
				Takes(api.Renew{}).Gives(200, credential.Grant{}, "The gateway's certificate and connection settings"),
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
