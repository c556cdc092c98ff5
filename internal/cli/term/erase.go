package term

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/ops"
)

// EraseSubmitted erases the contact and, unless onlyContact, the text of something that was sent
// to a public form, and prints the result. get is the request that returns it.
func EraseSubmitted[Out api.Report | api.Appeal](ctx context.Context, c *Command, get ops.Request[Out], reason string, onlyContact bool) error {
	return c.eraseSubmitted(ctx, get.Message, reason, onlyContact)
}

func (c *Command) eraseSubmitted(ctx context.Context, get *ops.Message, reason string, onlyContact bool) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	var v struct { // the fields that reports and appeals share
		ID       string            `json:"id"`
		Personal map[string]string `json:"personal"`
		Erased   []string          `json:"erased"`
	}
	if err := get.Do(ctx, &cl.Client, &v); err != nil {
		return err
	}
	var erased []string
	isGone := true
	for _, field := range []string{"contact", "text"} {
		if v.Personal[field] == "" || onlyContact && field != "contact" {
			continue
		}
		erase := ops.Send(ops.ErasePersonal, api.Lift{Reason: reason}, v.Personal[field])
		result, err := Do(ctx, cl, erase)
		if err != nil {
			if !onlyContact && field == "contact" && v.Personal["text"] != "" {
				fmt.Fprintf(c.Stderr, "The text of %s has not been erased yet either. Run this command again after the contact details are erased.\n", v.ID)
			}
			return err
		}
		erased = append(erased, field)
		isGone = isGone && result.Gone
	}
	switch {
	case c.Output == "json":
		return c.JSON(map[string]any{"id": v.ID, "erased": slices.Concat(v.Erased, erased)})
	case len(erased) == 0:
		c.Printf("%s has no personal data left to erase.\n", v.ID)
	default:
		c.Printf("Permanently erased the %s of %s.\n", strings.Join(erased, " and "), v.ID)
		c.WarnUnlessGone(isGone)
	}
	return nil
}

// WarnUnlessGone warns if erased data could not be removed from the disk yet.
func (c *Command) WarnUnlessGone(isGone bool) {
	if !isGone {
		c.PrintWarning("The erased data stays on disk until another process finishes reading the audit log database.")
	}
}
