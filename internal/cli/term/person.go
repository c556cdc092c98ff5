package term

import (
	"context"
	"net/http"
	"regexp"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/lib/slicesx"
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
		var list api.OperatorList
		if err := c.asked.Do(ctx, http.MethodGet, "/operators", nil, nil, &list); err == nil {
			c.names = list.Labels()
		}
	}
	if name := c.names[id]; name != "" {
		return name
	}
	return id
}

// By says which role an act needs, such as " (needs the role commander)"; "" if the user has it.
func (c *Command) By(ctx context.Context, act authority.Act) string {
	var a api.AuthorityAnswer
	if err := c.asked.Do(ctx, http.MethodPost, "/authority/ask", nil, api.AuthorityQuestion{Act: act}, &a); err != nil || a.You {
		return ""
	}
	return byRole(authority.SetOf(a.Takes.Roles...).Names())
}

// byWhom matches the operator id in a text of the control plane.
// operatorID matches the id of an operator that stands alone, and the beginning of a name in parentheses after it.
var operatorID = regexp.MustCompile(` op-[0-9]+\b( \()?`)

// Named replaces operator ids in a text of the control plane by names.
func (c *Command) Named(text string) string {
	prose := len(text) // The values in a suggested command must stay as they are.
	if commands := findCommands(text); commands != nil {
		prose = commands[0].start
	}
	return operatorID.ReplaceAllStringFunc(text[:prose], func(id string) string { return " " + c.Person(id[1:]) }) + text[prose:]
}

// People returns the names of several operators.
func (c *Command) People(ids []string) []string {
	return slicesx.Map(ids, c.Person)
}
