// Package operators manages the users of the API: accounts, roles, tokens, sessions, and
// log-in by password or OpenID Connect. A revoked token or role no longer counts, even for
// commands that are already waiting.
package operators

import (
	"andon/api"
	"andon/api/openapi"
	"andon/internal/control/core"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	Logins *Logins
	links  links
}

// New returns the service.
func New(c *core.Core) *Service {
	return &Service{Core: c}
}

// Module returns the package's routes, actions and clock.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.PostBody("/api/v1/operators", "operator.create", c.postOperator).
				Doc("createOperator", "Create an operator").Gives(201, api.NamedOperator{}, "The operator with its token, which is only shown once"),
			core.Get("/api/v1/operators", "operator.read", c.getOperators).
				Doc("listOperators", "List all operators with their current and former roles").Gives(200, api.OperatorList{}),
			core.Delete("/api/v1/operators/{id}", "operator.remove", c.deleteOperator).
				Doc("removeOperator", "Remove an operator. Their tokens and sessions end, and their approvals of open requests no longer count").In("id", "of the operator").
				Reason(false).Gives(200, api.NamedOperator{}),
			core.Post("/api/v1/operators/{id}/roles", "operator.roles", c.postRoles).
				Doc("changeRoles", "Change an operator's roles").In("id", "of the operator").Takes(api.NewRoles{}).Gives(200, api.NamedOperator{}),
			core.Delete("/api/v1/operators/{id}/password", "operator.password_remove", c.deletePassword).
				Doc("removePassword", "Remove an operator's password and end their sessions").In("id", "of the operator").
				Reason(true).Gives(200, api.Ended{}, "It was removed"),
			core.Post("/api/v1/enrol", "operator.enrol", c.postEnrol).
				Doc("enrol", "Replace your first token by one that only you know", "The operator who created your account has seen its first token, so it is only a one-time secret. This ends it, with any password, sessions and tokens of the account. Until then your approvals, ratifications and decisions are refused.").
				Gives(201, api.NamedOperator{}, "The operator with their new token, which is only shown once"),
			core.Get("/api/v1/whoami", core.Anyone, c.getWhoami).
				Doc("whoami", "Get the operator of the credential in use, how it was created, and when it expires").Gives(200, api.Operator{}, "The operator"),
			core.Put("/api/v1/password", "operator.password", c.putPassword).
				Doc("setPassword", "Set your own password. Your other sessions end").Takes(api.NewPassword{}).Gives(200, api.Password{}, "The password was set"),
			core.Post("/api/v1/step-up", "operator.step_up", c.postStepUp).
				Doc("stepUp", "Confirm your identity by password, for this session or token").Takes(api.StepUp{}).
				Gives(200, api.SteppedUp{}, "Confirmed for five minutes"),
			core.Post("/api/v1/tokens", "token.create", c.postToken).
				Doc("createToken", "Create an API token for a program").Takes(api.NewToken{}).Gives(201, api.Token{}, "The token, which is only shown once"),
			core.Get("/api/v1/tokens", "token.read", c.getTokens).
				Doc("listTokens", "List your API tokens; administrators can list those of other operators").Query("operator", "for administrators: an operator's id, or all").
				Query("after", "continue after this id").Number("limit", "page size, default 200", 1, 1000).Gives(200, api.TokenList{}),
			core.Delete("/api/v1/tokens/{id}", "token.revoke", c.deleteToken).
				Doc("revokeToken", "Revoke an API token").In("id", "of the token").Reason(false).Gives(200, api.Token{}),
			core.OpenPost("/api/v1/session", "session.open", c.postSession).
				Doc("logIn", "Open a session, by name and password or by the grant of a log-in at the identity provider").Takes(api.LogIn{}).
				Gives(201, api.Session{}, "The session with its token, which is only shown once"),
			core.Post("/api/v1/session/link", "session.link", func(cl *core.Call) error { return c.postLink(cl) }).
				Doc("createLoginLink", "Create a link that logs one browser in as you", "It works once, within five minutes. The person who opens it first acts in your name.").Gives(201, api.LoginLink{}, "The link, which is only shown once"),
			core.Delete("/api/v1/session", "session.close", c.deleteOwnSession).
				Doc("logOut", "End this session").Gives(200, api.Ended{}, "The session has ended"),
			core.Get("/api/v1/sessions", "session.read", c.getSessions).
				Doc("listSessions", "List your sessions; administrators can list those of other operators").Query("operator", "for administrators: an operator's id, or all").
				Gives(200, api.SessionList{}),
			core.Delete("/api/v1/sessions/{id}", "session.revoke", c.deleteSession).
				Doc("revokeSession", "Revoke a session").In("id", "of the session").Reason(false).Gives(200, api.Ended{}, "The session has ended"),
			core.OpenGet("/api/v1/oidc", c.getOIDC).
				Doc("getIssuer", "Get whether operators can log in with an identity provider").Gives(200, api.Issuer{}, "The identity provider"),
			core.OpenGet("/api/v1/oidc/login", c.withLoginPage(c.getOIDCLogin)).
				Doc("beginLogIn", "Send a browser to the identity provider").Query("fresh", "true: require a new log-in there").
				Query("next", "path on this server to open afterwards").Query("port", "port of a program on the same machine that waits for the grant").
				Query("state", "returned to that program unchanged").Query("challenge", "S256 challenge of that program's verifier").Gives(302, nil, "Redirect to the identity provider"),
			core.OpenGet("/api/v1/oidc/callback", c.withLoginPage(c.getOIDCCallback)).
				Doc("endLogIn", "Finish a log-in: the identity provider sends the browser here").Query("code", "from the identity provider").Query("state", "of the log-in").
				Query("iss", "identifier of the identity provider, RFC 9207").Query("error", "error code of the identity provider").Gives(200, openapi.Raw{Type: "text/html"}, "A page; the session is in a cookie").
				Gives(302, nil, "Redirect to the waiting program"),
			core.OpenPost("/api/v1/oidc/device", "", c.postDevice).
				Doc("beginDevice", "Start a log-in on a machine without a browser").Takes(api.BeginDevice{}).Gives(200, api.Device{}, "The code and the address where the person enters it"),
			core.OpenPost("/api/v1/oidc/device/token", "session.open", c.postDeviceToken).
				Doc("endDevice", "Wait up to 20 s for the person to log in, and open the session").Takes(api.DevicePoll{}).Gives(201, api.Session{}, "The session with its token").
				Gives(202, api.DevicePending{}, "Not yet: send the request again"),
		},
		Actions: map[string]core.Action{"roles": core.TypedAction(c.doRoles)},
		Clock:   c.peopleClock,
	}
}
