package operators

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
)

type CallerKey struct{}

const (
	SessionPrefix = "os_"
	apiPrefix     = "ot_"
)

// Authenticate returns the operator who sends a request, by a bearer token or a session
// cookie. A cookie only counts for requests from its own site.
func (c *Service) Authenticate(r *http.Request) (*state.Operator, error) {
	if IsSlackClick(r.Context()) {
		return c.authenticateClick(r.Context())
	}
	if values := r.Header.Values("Authorization"); len(values) > 0 {
		if len(values) > 1 {
			return nil, api.NewProblem("unauthenticated", "The request has more than one Authorization header. Send only one.")
		}
		scheme, token, _ := strings.Cut(values[0], " ")
		if token = strings.TrimSpace(token); !strings.EqualFold(scheme, "Bearer") {
			return nil, api.NewProblem("unauthenticated", `The Authorization header must use the Bearer scheme, as in "Authorization: Bearer op_…".`)
		}
		return c.ByToken(token, false)
	}
	cookie, err := r.Cookie(c.Logins.cookie(r, SessionCookie))
	if err != nil {
		return nil, api.NewProblem("unauthenticated", `You are not logged in. Send an Andon token (op_…, ot_… or os_…) in the "Authorization: Bearer" header, or log in: andon auth login`)
	}
	if err := c.Logins.csrf.Check(r); err != nil {
		return nil, api.NewProblem("cross_origin", "A session cookie cannot be used for requests from another site. Send a bearer token instead.")
	}
	if !strings.HasPrefix(cookie.Value, SessionPrefix) {
		return nil, api.NewProblem("unauthenticated", "The cookie does not contain a login session. Log in again.")
	}
	return c.ByToken(cookie.Value, true)
}

// authenticateFor is Authenticate with Basic authentication on the routes that accept it. A browser remembers such
// credentials and sends them by itself, so Andon never asks for them, and refuses them from the pages of other sites.
func (c *Service) authenticateFor(rt *core.Route, r *http.Request) (*state.Operator, error) {
	_, token, isBasic := r.BasicAuth()
	if !rt.AcceptsBasic || !isBasic || len(r.Header.Values("Authorization")) > 1 {
		return c.Authenticate(r)
	}
	if err := c.Logins.csrf.Check(r); err != nil {
		return nil, api.NewProblem("cross_origin", "Basic authentication cannot be used for requests from another site. Send a bearer token instead.")
	}
	if token = strings.TrimSpace(token); !hasTokenPrefix(token) {
		return nil, api.NewProblem("unauthenticated", "With Basic authentication, use an Andon token such as ot_… as the password. The user name is ignored.")
	}
	return c.ByToken(token, false)
}

func hasTokenPrefix(token string) bool {
	return strings.HasPrefix(token, TokenPrefix) || strings.HasPrefix(token, apiPrefix) || strings.HasPrefix(token, SessionPrefix)
}

// ByToken returns the operator of a token.
func (c *Service) ByToken(token string, cookie bool) (*state.Operator, error) {
	if !hasTokenPrefix(token) {
		return nil, api.NewProblem("unauthenticated", "This is not a token for Andon's control plane. Use a token that starts with op_, ot_ or os_.")
	}
	sum := sha256.Sum256([]byte(token))
	op := core.Read(c.Core, func(s *state.State) *state.Operator {
		return c.ResolveToken(s, sum)
	})
	if op == nil {
		return nil, api.NewProblem("unauthenticated", "The token is unknown, expired, revoked or replaced. Log in again, or use another token.")
	}
	op.Via.Cookie = cookie
	c.Logins.file.touch(op.Via.Cred.ID, c.Cfg.Now())
	return op, nil
}

// ResolveToken returns the operator for the hash of a token, with the roles that the token has
// now; nil if the token is not valid. The caller holds mu or Command.
func (c *Service) ResolveToken(s *state.State, hash [sha256.Size]byte) *state.Operator {
	k := s.People.Creds[hash]
	if k == nil {
		op := s.Tokens[hash]
		if op == nil {
			return nil
		}
		k = &state.Credential{ID: op.ID, Kind: entry.KindOwn, Owner: op.ID, Hash: op.Token, Roles: authority.All, Made: op.Created, Proved: op.Proved}
	}
	// The map is searched by hash, so its timing reveals nothing about tokens. This
	// comparison decides.
	op := s.Operators[k.Owner]
	if subtle.ConstantTimeCompare(k.Hash[:], hash[:]) != 1 || !op.Active() || !k.Ended.IsZero() || c.over(k, c.LatestNow()) != "" {
		return nil
	}
	return c.applyCredential(op, k)
}

// applyCredential returns an operator with the roles and the limits of a valid credential.
func (c *Service) applyCredential(op *state.Operator, k *state.Credential) *state.Operator {
	as := *op
	as.Roles &= k.Roles
	as.Roles |= k.Lent & op.Lends()
	as.Via = &state.Caller{
		Late:           c.LatestNow,
		Always:         c.Cfg.StepUp == controlconfig.StepUpAlways,
		RequirePasskey: c.Cfg.RequirePasskey,
		Cred:           *k,
		Self:           &as,
	}
	return &as
}

// StillMay checks the caller again when the command is decided, while no other can run: a
// token or a role that was revoked a moment ago no longer counts.
func (c *Service) StillMay(ctx context.Context, s *state.State, actor string) error {
	via, _ := ctx.Value(CallerKey{}).(*state.Caller)
	if via == nil {
		if op := s.Operators[actor]; op != nil && !op.Active() {
			return api.NewProblem("unauthenticated", "Your operator account was deleted, so nothing was changed. Contact an administrator.")
		}
		return nil
	}
	op := c.ResolveToken(s, via.Cred.Hash)
	if IsSlackClick(ctx) {
		op = c.resolveClick(ctx, s)
	}
	if op == nil || op.ID != via.Cred.Owner {
		return api.NewProblem("unauthenticated", "Your token expired or was revoked while the command was waiting, so nothing was changed. Log in and try again.")
	}
	for _, action := range via.Asked {
		if err := op.May(action); err != nil {
			return err
		}
	}
	via.Self.Roles = op.Roles // authority rules also use the current roles
	return nil
}

// Gone reports whether a request's credential is no longer valid. Event streams end then.
func (c *Service) Gone(op *state.Operator) bool {
	if op == nil || op.Via == nil {
		return false
	}
	return core.Read(c.Core, func(s *state.State) bool {
		now := c.ResolveToken(s, op.Via.Cred.Hash)
		if now == nil {
			return true
		}
		return slices.ContainsFunc(op.Via.Asked, func(action string) bool { return now.May(action) != nil })
	})
}

// Enter authenticates a request and applies the rate limit. Creating corrections has a
// limit of its own, so that other requests cannot use it up.
func (c *Service) Enter(w http.ResponseWriter, cl *core.Call, rt *core.Route) error {
	op, err := c.authenticateFor(rt, cl.R)
	if err != nil {
		if api.AsProblem(err).Status == http.StatusUnauthorized {
			challenge := `Bearer realm="andon"`
			if cl.R.Header.Get("Authorization") != "" {
				challenge += `, error="invalid_token"` // RFC 6750
			}
			w.Header().Set("WWW-Authenticate", challenge)
		}
		return err
	}
	meter := &c.Logins.General
	if rt.Spec == ops.CreateCorrection.Spec {
		meter = &c.Logins.tighten
	}
	if wait := meter.Take(op.Via.Cred.ID, c.Cfg.Now()); wait > 0 {
		w.Header().Set("Retry-After", core.Seconds(wait))
		p := api.NewProblem("rate_limited", "This token has sent more than "+core.Seconds(time.Duration(meter.Burst)*time.Second)+" requests in a short time. Try again in "+core.Seconds(wait)+"s.")
		p.Retry = true
		return p
	}
	if c.Logins.file.due(c.Cfg.Now(), seenPace) {
		if err := c.Logins.file.keep(); err != nil {
			c.Log.Warn("cannot save when login sessions were last used, so they may expire early after a crash", "error", err)
		}
	}
	cl.Op = op
	cl.R = cl.R.WithContext(context.WithValue(cl.R.Context(), CallerKey{}, op.Via))
	return nil
}

// LatestNow returns the latest time that it can be now. Credentials expire by it, so that a wall
// clock that is set back keeps no token valid.
func (c *Service) LatestNow() time.Time {
	now := c.Cfg.Now()
	mono := c.Started.Round(0).Add(now.Sub(c.Started))
	if now = now.Round(0); mono.After(now) {
		return mono.UTC()
	}
	return now.UTC()
}

// mostNamed is how many operators an error lists.
const mostNamed = 50

// Person returns the operator whom a request means, by id or by name in any case, and
// replaces the name by the id. Only current operators are found. All requests that name a
// person use it.
func Person(s *state.State, field string, who *string) (*state.Operator, error) {
	if op := s.Operators[*who]; op != nil {
		if op.Active() {
			return op, nil
		}
		return nil, notThere(s, field, "Operator "+api.Short(*who)+" ("+op.Name+") was deleted. Choose an active operator.")
	}
	name := resolveAccountName(s, *who)
	var found []*state.Operator
	for _, id := range s.OperatorList {
		if op := s.Operators[id]; op.Active() && strings.EqualFold(op.Name, name) {
			found = append(found, op)
		}
	}
	switch len(found) {
	case 0:
		return nil, notThere(s, field, "There is no operator "+strconv.Quote(api.Short(*who))+"."+meant(*who, names(s)))
	case 1:
		*who = found[0].ID
		return found[0], nil
	}
	p := api.BadField(field, strconv.Quote(api.Short(*who))+" is the name of several operators. Use the operator's ID instead.")
	for _, op := range found {
		p.Allowed = append(p.Allowed, op.ID)
	}
	return nil, p
}

// names returns the names of current operators, at most mostNamed.
func names(s *state.State) (out []string) {
	for _, id := range s.OperatorList {
		if op := s.Operators[id]; op.Active() && len(out) < mostNamed {
			out = append(out, op.Name)
		}
	}
	return out
}

// meant names the one of some names that was probably meant by another; "" if there is none.
func meant(who string, names []string) string {
	if near := correction.Nearest(who, names); near != "" {
		return " Did you mean " + near + "?"
	}
	return ""
}

// notThere returns the error for an unknown operator in a field of a request.
func notThere(s *state.State, field, detail string) *api.Problem {
	return api.BadField(field, detail, names(s)...)
}

// noOperator returns the error for an unknown operator in the path of a request.
func noOperator(s *state.State, who string) *api.Problem {
	p := api.NewProblem("not_found", "There is no operator "+strconv.Quote(api.Short(who))+"."+meant(who, names(s)))
	p.Allowed = names(s)
	return p
}

// IDOf is Person for a path or a filter. A name or id that no current operator has is
// returned unchanged, since it may be the id of a removed one.
func IDOf(s *state.State, who string) string {
	_, _ = Person(s, "", &who)
	return who
}

// IDOf is the function IDOf for the current state. The caller must not hold mu.
func (c *Service) IDOf(who string) string {
	return core.Read(c.Core, func(s *state.State) string {
		return IDOf(s, who)
	})
}

// PersonOrTeam checks that a person or a team of the current plan exists.
func PersonOrTeam(s *state.State, field string, who *string) error {
	p := core.Planned(s)
	if p != nil {
		for i := range p.Teams {
			if p.Teams[i].Name == *who {
				return nil
			}
		}
	}
	_, err := Person(s, field, who)
	if x, ok := err.(*api.Problem); ok && p != nil {
		var teams []string
		for i := range p.Teams {
			teams = append(teams, p.Teams[i].Name)
		}
		x.Detail, x.Allowed = x.Detail+meant(*who, teams), append(x.Allowed, teams...)
	}
	return err
}

// MayLead returns an error if a commander has no role that may act in incidents.
func MayLead(s *state.State, field string, who *string) error {
	op, err := Person(s, field, who)
	if err != nil {
		return err
	}
	if can := ops.Actors | authority.SetOf(authority.Administrator); !op.Roles.Meets(can) {
		return api.BadField(field, "Operator "+op.Name+" cannot act in an incident with the role "+op.Roles.String()+". Choose an operator with one of these roles: "+can.String()+".")
	}
	return nil
}

// Holder returns the operator who has a role in an incident, even if they were removed
// since.
func Holder(s *state.State, in *incident.Incident, role incident.Role, who string) string {
	for _, r := range in.Roles {
		if r.Role == role && r.Until.IsZero() && strings.EqualFold(state.AccountName(s, r.Operator), who) {
			return r.Operator
		}
	}
	return who
}
