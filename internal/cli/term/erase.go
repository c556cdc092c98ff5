package term

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"andon/api"
)

// EraseSubmitted erases the contact and, unless onlyContact, the text of something that was sent
// to a public form, and prints the result. list is its route, such as "/reports".
func EraseSubmitted(ctx context.Context, c *Command, list, id, reason string, onlyContact bool) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	var v struct {
		ID       string            `json:"id"`
		Personal map[string]string `json:"personal"`
		Erased   []string          `json:"erased"`
	}
	if err := cl.Do(ctx, http.MethodGet, list+"/"+url.PathEscape(id), nil, nil, &v); err != nil {
		return err
	}
	var erased []string
	for _, field := range []string{"contact", "text"} {
		if v.Personal[field] == "" || onlyContact && field != "contact" {
			continue
		}
		if err := cl.Do(ctx, http.MethodPost, "/personal/"+v.Personal[field]+"/erase", nil, api.Lift{Reason: reason}, nil); err != nil {
			if !onlyContact && field == "contact" && v.Personal["text"] != "" {
				fmt.Fprintf(c.Stderr, "The text of %s has not been erased yet either. Run this command again after the contact details are erased.\n", v.ID)
			}
			return err
		}
		erased = append(erased, field)
	}
	switch {
	case c.Output == "json":
		return c.JSON(map[string]any{"id": v.ID, "erased": slices.Concat(v.Erased, erased)})
	case len(erased) == 0:
		c.Printf("%s has no personal data left to erase.\n", v.ID)
	default:
		c.Printf("Permanently erased the %s of %s.\n", strings.Join(erased, " and "), v.ID)
	}
	return nil
}
