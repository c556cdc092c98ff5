package casework

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/control/state/concern"
	"andon/internal/ops"
)

func (c *Service) concernRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListConcerns, c.listConcerns),
		core.Handle(ops.GetConcern, c.getConcern),
		core.Handle(ops.MoveConcern, c.moveConcern),
	}
}

// mayHandleConcerns returns an error if an operator may not handle concerns. Auditors may;
// administrators only if there is no auditor.
func (c *Service) mayHandleConcerns(op *state.Operator, operation *ops.Spec) error {
	if op.Roles.Has(authority.Auditor) {
		return nil
	}
	return core.Read(c.Core, func(s *state.State) error {
		for _, o := range s.Operators {
			if o.Active() && o.Roles.Has(authority.Auditor) {
				p := api.NewProblem("forbidden", "You need the auditor role to handle staff concerns ("+operation.Permission.Name+"). Administrators can handle them only if there is no auditor.")
				p.Allowed = []string{string(authority.Auditor)}
				return p
			}
		}
		return nil
	})
}

const concernPage = 100

// listConcerns lists concerns without their texts, newest first.
func (c *Service) listConcerns(cl *core.Call) (api.ConcernList, error) {
	if err := c.mayHandleConcerns(cl.Op, ops.ListConcerns.Spec); err != nil {
		return api.ConcernList{}, err
	}
	q := cl.Query()
	want := q.Get("state")
	after := q.Get("after")
	out := api.ConcernList{Concerns: []api.Concern{}}
	c.View(func(s *state.State) {
		out.Open = s.Concern.Open
		begun := after == ""
		for _, id := range slices.Backward(s.Concern.List) {
			k := s.Concern.Concerns[id]
			switch {
			case !begun:
				begun = id == after
			case want != "" && want != k.State && (want != "open" || concern.Closed(k.State)):
			case len(out.Concerns) == concernPage:
				out.Next = out.Concerns[concernPage-1].ID
			default:
				out.Concerns = append(out.Concerns, viewConcern(k))
			}
		}
	})
	return out, nil
}

func viewConcern(k *concern.Concern) api.Concern {
	return api.Concern{ID: k.ID, Topic: k.Topic, State: k.State, Raised: k.At, Changed: k.Changed, By: k.Named, Messages: []api.ConcernSaid{}, Entry: k.Entry}
}

func (c *Service) getConcern(cl *core.Call) (api.Concern, error) {
	if err := c.mayHandleConcerns(cl.Op, ops.GetConcern.Spec); err != nil {
		return api.Concern{}, err
	}
	return c.readConcern(cl, cl.R.PathValue("id"))
}

// readConcern returns a concern and its texts.
func (c *Service) readConcern(cl *core.Call, id string) (api.Concern, error) {
	copied, found := core.ReadPair(c.Core, func(s *state.State) (concern.Concern, bool) {
		k := s.Concern.Concerns[id]
		if k == nil {
			return concern.Concern{}, false
		}
		return *k, true
	})
	if !found {
		return api.Concern{}, api.NewProblem("not_found", "There is no concern "+strconv.Quote(api.Short(id))+". Check the ID.")
	}
	v := viewConcern(&copied)
	for _, f := range []struct {
		to   *string
		name string
	}{{&v.Text, copied.Text}, {&v.About, copied.About}, {&v.Contact, copied.Contact}, {&v.By, copied.By}} {
		if f.name == "" {
			continue
		}
		text, erased, err := c.Personal(cl.R.Context(), f.name)
		if err != nil {
			return api.Concern{}, err
		}
		*f.to = text
		v.Erased = v.Erased || erased
		v.Personal = append(v.Personal, f.name)
	}
	v.Under = c.ErasedUnder(v.Personal...)
	for _, m := range copied.Messages {
		if m.Text != "" {
			v.Personal = append(v.Personal, m.Text)
		}
	}
	var err error
	v.Messages, err = c.said(cl, copied.Messages, true)
	return v, err
}

// moveConcern changes a concern's state or sends its reporter a message. Closing one
// needs a message.
func (c *Service) moveConcern(cl *core.Call) (api.Concern, error) {
	if err := c.mayHandleConcerns(cl.Op, ops.MoveConcern.Spec); err != nil {
		return api.Concern{}, err
	}
	b, err := core.Decode[api.ConcernMove](cl)
	if err != nil {
		return api.Concern{}, err
	}
	switch {
	case b.State == "" && strings.TrimSpace(b.Message) == "":
		return api.Concern{}, api.BadField("state", "To update a concern, give a new state, a message to its reporter, or both.", concern.States[1:]...)
	case b.State != "" && slices.Index(concern.States, b.State) < 1:
		return api.Concern{}, api.BadField("state", strconv.Quote(api.Short(b.State))+" is not a state that you can move a concern to.", concern.States[1:]...).WithNear(b.State)
	case concern.Closed(b.State) && strings.TrimSpace(b.Message) == "":
		return api.Concern{}, api.BadField("message", "To close a concern, add a message that tells the reporter why.")
	}
	if err := concernText("message", b.Message, MaxConcern, false); err != nil {
		return api.Concern{}, err
	}
	id := cl.R.PathValue("id")
	by, err := c.raisedBy(cl, id)
	if err != nil {
		return api.Concern{}, err
	}
	values := map[string][]byte{}
	text := sealed(values, b.Message)
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		k := s.Concern.Concerns[id]
		if k == nil {
			return nil, api.NewProblem("not_found", "There is no concern "+strconv.Quote(api.Short(id))+". Check the ID.")
		}
		if by == cl.Op.ID {
			return nil, api.NewProblem("not_independent", "You cannot handle a concern that you raised yourself. Ask another operator.")
		}
		if len(k.Messages) >= 2*maxMessages {
			return nil, api.NewProblem("too_many_concerns", fmt.Sprintf("This concern cannot be updated, because it has reached the limit of %d messages.", len(k.Messages)))
		}
		from := slices.Index(concern.States, k.State)
		to := slices.Index(concern.States, b.State)
		if to > 0 && to < from && !concern.Closed(k.State) {
			return nil, api.BadField("state", fmt.Sprintf("The concern is already in the state %s, and cannot go back to %s.", k.State, b.State), concern.States[from:]...)
		}
		message := entry.ConcernMessageBody{ID: id, Text: text, State: b.State}
		return []core.Draft{{Kind: entry.TypeConcernStatus, Body: core.Private{Body: message, Values: values}}}, nil
	})
	if err != nil {
		return api.Concern{}, err
	}
	return c.readConcern(cl, id)
}

// raisedBy returns the operator who raised a concern with their name; "" if it is
// anonymous.
func (c *Service) raisedBy(cl *core.Call, id string) (string, error) {
	var by string
	var named string
	c.View(func(s *state.State) {
		k := s.Concern.Concerns[id]
		by = ""
		named = ""
		if k != nil {
			by, named = k.By, k.Named
		}
	})
	if by == "" {
		return named, nil
	}
	name, _, err := c.Personal(cl.R.Context(), by)
	return name, err
}
