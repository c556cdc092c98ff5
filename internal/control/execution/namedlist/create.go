package namedlist

import (
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	named "andon/internal/lib/list"
)

// Content is a list that the control plane has put together itself.
type Content struct {
	Name, Dimension string
	Entries         []string
	Orgs            []string         // of its users; nil if they are not known
	UsersByOrg      map[string]int64 // for each of Orgs
}

// Free returns an error unless a new list can have this name.
func (c *Service) Free(name string) error {
	if err := checkListName(name); err != nil {
		return err
	}
	return core.Read(c.Core, func(s *state.State) error {
		if s.Lists[name] != nil {
			return api.BadField("name", "A list named "+name+" already exists. Choose another name.")
		}
		return nil
	})
}

// Create makes new lists, and returns the callers of overturned appeals who are on them. It makes
// none if one of their names is taken.
func (c *Service) Create(cl *core.Call, reason string, lists ...Content) ([]Overturned, error) {
	before := c.RevisionNow()
	overturned, err := c.create(cl, reason, lists)
	if err != nil {
		return nil, err
	}
	c.fleet.Settle(cl.R.Context(), before)
	return overturned, nil
}

func (c *Service) create(cl *core.Call, reason string, lists []Content) (overturned []Overturned, err error) {
	release, err := c.takeTurn()
	if err != nil {
		return nil, err
	}
	defer release()
	for _, l := range lists {
		if err := c.Free(l.Name); err != nil {
			return nil, err
		}
	}
	for _, l := range lists {
		set, report, err := named.Load(l.Dimension, strings.NewReader(strings.Join(l.Entries, "\n")), named.Options{Lines: true})
		if err != nil {
			return nil, uploadProblem(err)
		}
		b := entry.ListBody{Action: "loaded", Reason: reason, Names: int64(report.Entries), Added: int64(report.Added), UsersByOrg: l.UsersByOrg}
		has := pseudonyms{known: true}
		for _, e := range l.Entries {
			has = has.add(l.Dimension, e)
		}
		if _, err := c.changeList(cl, l.Name, set, has, b); err != nil {
			return nil, err
		}
		overturned = append(overturned, c.overturnedOn(cl.R.Context(), l.Name, set, nil, l.Orgs...)...)
	}
	return overturned, nil
}
