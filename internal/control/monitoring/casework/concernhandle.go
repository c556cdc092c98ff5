package casework

import (
	"fmt"
	"net/http"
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
)

// mayHandleConcerns returns an error if an operator may not handle concerns. Auditors may;
// administrators only if there is no auditor.
func (c *Service) mayHandleConcerns(op *state.Operator, action string) error {
	if op.Roles.Has(authority.Auditor) {
		return nil
	}
	return core.Read(c.Core, func(s *state.State) error {
		for _, o := range s.Operators {
			if o.Active() && o.Roles.Has(authority.Auditor) {
				p := api.NewProblem("forbidden", "You need the auditor role to handle staff concerns ("+action+"). Administrators can handle them only if there is no auditor.")
				p.Allowed = []string{string(authority.Auditor)}
				return p
			}
		}
		return nil
	})
}

const concernPage = 100

// getConcerns lists concerns without their texts, newest first.
func (c *Service) getConcerns(cl *core.Call) error {
	if err := c.mayHandleConcerns(cl.Op, "concern.read"); err != nil {
		return err
	}
	q := cl.Query()
	want, after := q.Get("state"), q.Get("after")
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
	return cl.Reply(http.StatusOK, out)
}

func viewConcern(k *concern.Concern) api.Concern {
	return api.Concern{ID: k.ID, Topic: k.Topic, State: k.State, Raised: k.At, Changed: k.Changed, By: k.Named, Messages: []api.ConcernSaid{}, Entry: k.Entry}
}

func (c *Service) getConcern(cl *core.Call) error {
	if err := c.mayHandleConcerns(cl.Op, "concern.read"); err != nil {
		return err
	}
	return c.replyConcern(cl, cl.R.PathValue("id"))
}

// replyConcern answers with a concern and its texts.
func (c *Service) replyConcern(cl *core.Call, id string) error {
	copied, found := core.ReadPair(c.Core, func(s *state.State) (concern.Concern, bool) {
		k := s.Concern.Concerns[id]
		if k == nil {
			return concern.Concern{}, false
		}
		return *k, true
	})
	if !found {
		return api.NewProblem("not_found", "There is no concern "+strconv.Quote(api.Short(id))+". Check the ID.")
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
			return err
		}
		*f.to, v.Erased = text, v.Erased || erased
		v.Personal = append(v.Personal, f.name)
	}
	v.Under = c.ErasedUnder(v.Personal...)
	for _, m := range copied.Messages {
		if m.Text != "" {
			v.Personal = append(v.Personal, m.Text)
		}
	}
	var err error
	if v.Messages, err = c.said(cl, copied.Messages, true); err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, v)
}

// postConcernMove changes a concern's state or sends its reporter a message. Closing one
// needs a message.
func (c *Service) postConcernMove(cl *core.Call) error {
	if err := c.mayHandleConcerns(cl.Op, "concern.move"); err != nil {
		return err
	}
	b, err := core.Decode[api.ConcernMove](cl)
	if err != nil {
		return err
	}
	switch {
	case b.State == "" && strings.TrimSpace(b.Message) == "":
		return api.BadField("state", "To update a concern, give a new state, a message to its reporter, or both.", concern.States[1:]...)
	case b.State != "" && slices.Index(concern.States, b.State) < 1:
		return api.BadField("state", strconv.Quote(api.Short(b.State))+" is not a state that you can move a concern to.", concern.States[1:]...).WithNear(b.State)
	case concern.Closed(b.State) && strings.TrimSpace(b.Message) == "":
		return api.BadField("message", "To close a concern, add a message that tells the reporter why.")
	}
	if err := concernText("message", b.Message, MaxConcern, false); err != nil {
		return err
	}
	id := cl.R.PathValue("id")
	by, err := c.raisedBy(cl, id)
	if err != nil {
		return err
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
		if i, j := slices.Index(concern.States, k.State), slices.Index(concern.States, b.State); j > 0 && j < i && !concern.Closed(k.State) {
			return nil, api.BadField("state", fmt.Sprintf("The concern is already in the state %s, and cannot go back to %s.", k.State, b.State), concern.States[i:]...)
		}
		return []core.Draft{{Kind: entry.TypeConcernStatus, Body: core.Private{Body: entry.ConcernMessageBody{ID: id, Text: text, State: b.State}, Values: values}}}, nil
	})
	if err != nil {
		return err
	}
	return c.replyConcern(cl, id)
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
