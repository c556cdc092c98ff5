package operators

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/internal/ops"
)

func (c *Service) sessionRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetCurrentOperator, c.getCurrentOperator),
		core.Handle(ops.LogOut, c.logOut),
		core.Handle(ops.ListSessions, c.listSessions),
		core.Handle(ops.RevokeSession, c.revokeSession),
	}
}

// viewSession returns an open session as the API shows it. The caller holds mu.
func (c *Service) viewSession(s *state.State, id, current string) (api.Session, bool) {
	k := s.People.ByID[id]
	if k == nil || k.Kind != entry.KindSession {
		return api.Session{}, false
	}
	op := s.Operators[k.Owner]
	seen := timex.Later(c.Logins.file.seen(id), k.Made)
	v := api.Session{ID: id, Operator: op.ID, Name: op.Name, Roles: roleNames(op), Method: k.Method, OpenedAt: k.Made, ExpiresAt: k.Expires,
		LastUsedAt: seen.Truncate(time.Minute), IdleUntil: seen.Add(c.Logins.span.Idle), ProvedAt: k.Proved, Current: id == current}
	v.IdleUntil = timex.Earlier(v.IdleUntil, v.ExpiresAt)
	return v, true
}

// roleNames returns an operator's roles, never nil.
func roleNames(op *state.Operator) []string { return append([]string{}, op.Roles.Names()...) }

// actForOthers is the action of managing the sessions and tokens of other operators. No permission grants it, so
// only administrators may do it.
const actForOthers = "operator.others"

// whose reads the query parameter "operator": the caller (default), another operator, or
// "all". Only administrators may see others.
func (c *Service) whose(cl *core.Call) (owner string, all bool, err error) {
	q := cl.R.URL.Query()
	if owner = q.Get("operator"); owner != "all" {
		owner = c.IDOf(owner)
	}
	if owner == "" || owner == cl.Op.ID {
		return cl.Op.ID, false, nil
	}
	if err := cl.Op.May(actForOthers); err != nil {
		return "", false, err
	}
	return owner, owner == "all", nil
}

func (c *Service) listSessions(cl *core.Call) (api.SessionList, error) {
	owner, all, err := c.whose(cl)
	if err != nil {
		return api.SessionList{}, err
	}
	current := ""
	if cl.Op.Via != nil {
		current = cl.Op.Via.Cred.ID
	}
	list := api.SessionList{Sessions: []api.Session{}}
	late := c.LatestNow()
	c.View(func(s *state.State) {
		for id, k := range s.People.ByID {
			if v, ok := c.viewSession(s, id, current); ok && (all || k.Owner == owner) && c.over(k, late) == "" {
				list.Sessions = append(list.Sessions, v)
			}
		}
	})
	slices.SortFunc(list.Sessions, func(a, b api.Session) int { return state.Number(b.ID, "s-") - state.Number(a.ID, "s-") })
	return list, nil
}

// logOut logs the caller out.
func (c *Service) logOut(cl *core.Call) (api.Ended, error) {
	if cl.Op.Via == nil || cl.Op.Via.Cred.Kind != entry.KindSession {
		return api.Ended{}, api.BadField("session", "You cannot log out, because this request uses a token instead of a login session. To revoke an API token, use "+ops.RevokeToken.Spec.Pattern()+".")
	}
	id := cl.Op.Via.Cred.ID
	if err := c.endSession(cl, id, "closed", ""); err != nil {
		return api.Ended{}, err
	}
	if cl.Op.Via.Cookie {
		c.Logins.setCookie(cl, SessionCookie, "", 0, http.SameSiteStrictMode)
	}
	return api.Ended{ID: id, State: "closed"}, nil
}

// revokeSession revokes a session: the caller's own or, for administrators, any other.
func (c *Service) revokeSession(cl *core.Call) (api.Ended, error) {
	reason, err := cl.Reason()
	if err != nil {
		return api.Ended{}, err
	}
	id := cl.R.PathValue("id")
	if err := c.endSession(cl, id, "revoked", reason); err != nil {
		return api.Ended{}, err
	}
	return api.Ended{ID: id, State: "revoked"}, nil
}

func (c *Service) endSession(cl *core.Call, id, why, reason string) error {
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		k := s.People.ByID[id]
		if k == nil || k.Kind != entry.KindSession || k.Owner != cl.Op.ID && cl.Op.May(actForOthers) != nil {
			return nil, api.NewProblem("not_found", "You have no login session "+strconv.Quote(api.Short(id))+". To see your sessions: andon auth sessions list")
		}
		return []core.Draft{{Kind: entry.TypeSessionEnded, Body: entry.SessionEndedBody{ID: id, Why: why, Reason: reason}}}, nil
	})
	return err
}

func (c *Service) getCurrentOperator(cl *core.Call) (api.Operator, error) {
	op := cl.Op // allowed for every role, since it returns them
	v := api.Operator{ID: op.ID, Name: op.Name, Role: op.Roles.String(), Roles: roleNames(op), Enrolled: !op.First, Factors: factors(op)}
	if via := op.Via; via != nil {
		k := via.Cred
		v.Credential = k.ID
		v.Kind = k.Kind
		v.Method = k.Method
		v.NeedsPasskey = via.NeedsPasskey()
		v.Scopes = k.Scopes
		v.ExpiresAt = k.Expires
		if k.Kind == entry.KindSession {
			var s api.Session
			c.View(func(st *state.State) {
				s, _ = c.viewSession(st, k.ID, k.ID)
			})
			v.IdleUntil = s.IdleUntil
		}
		if via.Fresh() {
			v.SteppedUpTill = k.Proved.Add(state.StepUpFor)
		}
	}
	return v, nil
}
