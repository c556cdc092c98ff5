package term

import (
	"context"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

// Nameless returns a client that sends no token.
func (c *Command) Nameless() (*Client, error) {
	kept := c.token
	c.token = "-" // so that Client does not look for one
	cl, err := c.Client()
	c.token = kept
	if err == nil {
		cl.Token = ""
	}
	return cl, err
}

// Person returns the name of the operator with an id, or the id if there is no name. It loads the
// names once; if that fails, it returns ids.
func (c *Command) Person(id string) string {
	if c.names == nil && c.asked != nil && id != "" {
		c.names = map[string]string{}
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		if list, err := Do(ctx, c.asked, ops.Call(ops.ListOperators)); err == nil {
			c.names = list.DisplayNames()
		}
	}
	if name := c.names[id]; name != "" {
		return name
	}
	return id
}

// By says which role an act needs, such as " (needs the role commander)"; "" if the user has it.
func (c *Command) By(ctx context.Context, act authority.Act) string {
	a, err := Do(ctx, c.asked, ops.Send(ops.AskAuthority, api.AuthorityQuestion{Act: act}))
	if err != nil || a.You {
		return ""
	}
	return byRole(authority.SetOf(a.Takes.Roles...).Names())
}

// People returns the names of several operators.
func (c *Command) People(ids []string) []string {
	return slicesx.Map(ids, c.Person)
}
