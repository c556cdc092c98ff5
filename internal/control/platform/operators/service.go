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
				Doc("createOperator", "Create an operator").Gives(201, api.NamedOperator{}, "The operator with its token, which is shown only once"),
			core.Get("/api/v1/operators", "operator.read", c.getOperators).
				Doc("listOperators", "List all operators with their current and former roles").Gives(200, api.OperatorList{}),
			core.Delete("/api/v1/operators/{id}", "operator.remove", c.deleteOperator).
				Doc("removeOperator", "Delete an operator. Their tokens and login sessions are revoked, and their approvals of open requests no longer count").In("id", "ID of the operator").
				Reason(false).Gives(200, api.NamedOperator{}),
			core.Post("/api/v1/operators/{id}/roles", "operator.roles", c.postRoles).
				Doc("changeRoles", "Change an operator's roles").In("id", "ID of the operator").Takes(api.NewRoles{}).Gives(200, api.NamedOperator{}),
			core.Delete("/api/v1/operators/{id}/password", "operator.password_remove", c.deletePassword).
				Doc("removePassword", "Remove an operator's password and end their login sessions").In("id", "ID of the operator").
				Reason(true).Gives(200, api.Ended{}, "The password was removed"),
			core.Post("/api/v1/enrol", "operator.enrol", c.postEnrol).
				Doc("enrol", "Replace your initial token with one that only you know", "The operator who created your account has seen your initial token, so you cannot approve, confirm or decide anything until you replace it. Enrolling also revokes the account's password, login sessions and API tokens.").
				Gives(201, api.NamedOperator{}, "The operator with their new token, which is shown only once"),
			core.Get("/api/v1/whoami", core.Anyone, c.getWhoami).
				Doc("whoami", "Get the current operator, with the type and expiry of the credential in use").Gives(200, api.Operator{}, "The operator"),
			core.Put("/api/v1/password", "operator.password", c.putPassword).
				Doc("setPassword", "Set your password and end your other login sessions").Takes(api.NewPassword{}).Gives(200, api.Password{}, "The password was set"),
			core.Post("/api/v1/step-up", "operator.step_up", c.postStepUp).
				Doc("stepUp", "Verify your identity with your password before a sensitive action").Takes(api.StepUp{}).
				Gives(200, api.SteppedUp{}, "Your identity is verified for five minutes, for this login session or token"),
			core.Post("/api/v1/tokens", "token.create", c.postToken).
				Doc("createToken", "Create an API token for a program").Takes(api.NewToken{}).Gives(201, api.Token{}, "The token, which is shown only once"),
			core.Get("/api/v1/tokens", "token.read", c.getTokens).
				Doc("listTokens", "List your API tokens; administrators can list those of other operators").Query("operator", "ID of an operator, or all (administrators only)").
				Query("after", "ID of the last item on the previous page").Number("limit", "page size, default 200", 1, 1000).Gives(200, api.TokenList{}),
			core.Delete("/api/v1/tokens/{id}", "token.revoke", c.deleteToken).
				Doc("revokeToken", "Revoke an API token").In("id", "ID of the token").Reason(false).Gives(200, api.Token{}),
			core.OpenPost("/api/v1/session", "session.open", c.postSession).
				Doc("logIn", "Log in with a name and password, or with a grant from single sign-on").Takes(api.LogIn{}).
				Gives(201, api.Session{}, "The session with its token, which is shown only once"),
			core.Post("/api/v1/session/link", "session.link", func(cl *core.Call) error { return c.postLink(cl) }).
				Doc("createLoginLink", "Create a link that logs one browser in as you", "The link works once and expires after five minutes. Whoever opens it first is logged in as you.").Gives(201, api.LoginLink{}, "The link, which is shown only once"),
			core.Delete("/api/v1/session", "session.close", c.deleteOwnSession).
				Doc("logOut", "End the current login session").Gives(200, api.Ended{}, "The session has ended"),
			core.Get("/api/v1/sessions", "session.read", c.getSessions).
				Doc("listSessions", "List your login sessions; administrators can list those of other operators").Query("operator", "ID of an operator, or all (administrators only)").
				Gives(200, api.SessionList{}),
			core.Delete("/api/v1/sessions/{id}", "session.revoke", c.deleteSession).
				Doc("revokeSession", "Revoke a login session").In("id", "ID of the session").Reason(false).Gives(200, api.Ended{}, "The session has ended"),
			core.OpenGet("/api/v1/oidc", c.getOIDC).
				Doc("getIssuer", "Check whether single sign-on is available").Gives(200, api.Issuer{}, "The identity provider"),
			core.OpenGet("/api/v1/oidc/login", c.withLoginPage(c.getOIDCLogin)).
				Doc("beginLogIn", "Start single sign-on by redirecting the browser to the identity provider").Query("fresh", "if true, the identity provider must authenticate the user again").
				Query("next", "path on this server to open after the login").Query("port", "loopback port on which a local program, such as the CLI, waits for the login result").
				Query("state", "value that is returned unchanged to the local program").Query("challenge", "PKCE challenge (S256) of the local program").Gives(302, nil, "Redirect to the identity provider"),
			core.OpenGet("/api/v1/oidc/callback", c.withLoginPage(c.getOIDCCallback)).
				Doc("endLogIn", "Complete single sign-on when the identity provider redirects the browser back").Query("code", "authorization code from the identity provider").Query("state", "state value that identifies the login attempt").
				Query("iss", "identifier of the identity provider, RFC 9207").Query("error", "error code of the identity provider").Gives(200, openapi.Raw{Type: "text/html"}, "An HTML page that sets the session cookie").
				Gives(302, nil, "Redirect to the waiting program"),
			core.OpenPost("/api/v1/oidc/device", "", c.postDevice).
				Doc("beginDevice", "Start a device code login for a machine without a browser").Takes(api.BeginDevice{}).Gives(200, api.Device{}, "The device code and the URL at which to enter it"),
			core.OpenPost("/api/v1/oidc/device/token", "session.open", c.postDeviceToken).
				Doc("endDevice", "Wait up to 20 seconds for a device code login to complete").Takes(api.DevicePoll{}).Gives(201, api.Session{}, "The session with its token").
				Gives(202, api.DevicePending{}, "The login is not complete yet, so send the request again"),
		},
		Actions: map[string]core.Action{"roles": core.TypedAction(c.doRoles)},
		Clock:   c.peopleClock,
	}
}
