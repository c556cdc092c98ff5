package notices

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/go-json-experiment/json"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice/thread"
	"andon/plan"
)

// directory has the contacts of the plan in force, with their addresses. It never changes.
type directory struct {
	plan      *plan.Plan // nil: none is in force
	version   int
	erasures  int // in the ledger when it was read
	contacts  map[string]*plan.Contact
	addresses map[string][]string
	audiences map[string]string
	orgs      map[string][]string // by contact, including those of its dependants
}

// directories keeps the latest directory.
type directories struct {
	mu     sync.Mutex
	latest *directory
}

// directory returns the contacts of the plan in force. The caller must not hold mu.
func (c *Service) directory() (*directory, error) {
	c.plans.mu.Lock()
	defer c.plans.mu.Unlock()
	d := core.Read(c.Core, func(s *state.State) *directory {
		return &directory{plan: core.Planned(s), version: s.Plan.Version(), erasures: len(s.Restored.Erased), contacts: map[string]*plan.Contact{}, orgs: map[string][]string{}}
	})
	if was := c.plans.latest; was != nil && was.version == d.version && was.erasures == d.erasures {
		return was, nil
	}
	if d.plan != nil {
		var err error
		if d.addresses, err = c.readAddresses(d.version); err != nil {
			return nil, err
		}
		d.plan, d.audiences = d.plan.WithAddresses(d.addresses), d.plan.Audiences()
		for i, k := range d.plan.Contacts {
			d.contacts[k.Name], d.orgs[k.Name] = &d.plan.Contacts[i], slices.Clip(k.Orgs)
		}
		for _, x := range d.plan.Dependants {
			for _, name := range x.Contacts {
				d.orgs[name] = append(d.orgs[name], x.Orgs...)
			}
		}
	}
	c.plans.latest = d
	return d, nil
}

// addresses returns the addresses in a version of the plan; nil if they were erased.
func (c *Service) addresses(version int) (map[string][]string, error) {
	d, err := c.directory()
	if err != nil {
		return nil, err
	}
	if d.version == version {
		return d.addresses, nil
	}
	return c.readAddresses(version)
}

func (c *Service) readAddresses(version int) (map[string][]string, error) {
	sealed := core.Read(c.Core, func(s *state.State) string {
		return s.Plan.Versions[version-1].Sealed
	})
	if sealed == "" {
		return nil, nil
	}
	text, erased, err := c.Personal(context.Background(), sealed)
	var kept core.PlanAddresses
	if err == nil && !erased {
		err = json.Unmarshal([]byte(text), &kept)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the contact addresses in version %d of the plan: %w", version, err)
	}
	return kept.Addresses, nil
}

func (d *directory) channels(contact string) []thread.Channel {
	return thread.ChannelsOf(d.contacts[contact], d.version)
}

// sendable reports whether the plan has a contact with a channel that Andon can send on.
func (d *directory) sendable(contact string) bool {
	return slices.ContainsFunc(d.channels(contact), func(c thread.Channel) bool { return c.Sendable() })
}

// phone returns a contact's telephone number, or else that of its team; "" if there is none.
func (d *directory) phone(contact string) string {
	own := func(name string) string {
		for _, c := range d.channels(name) {
			if c.Kind == "phone" {
				return c.Address
			}
		}
		return ""
	}
	number := own(contact)
	for i := 0; number == "" && d.plan != nil && i < len(d.plan.Teams); i++ {
		if t := &d.plan.Teams[i]; slices.Contains(t.Members, contact) {
			number = own(t.Contact)
		}
	}
	return number
}
