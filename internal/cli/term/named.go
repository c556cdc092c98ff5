package term

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/order"
)

// named says by which members of a list people name something that has an id. Operators, gateways,
// models, lists, apps and playbooks have names of their own, which the control plane takes.
var named = map[string]struct {
	path, member string
	by           []string
}{
	"keys":       {"/keys", "keys", []string{"user", "org"}},
	"tokens":     {"/tokens", "tokens", []string{"name"}},
	"join-token": {"/join-tokens", "tokens", []string{"gateway"}},
	"runs":       {"/runs?state=live", "runs", []string{"playbook"}},
}

// ended are the states of things that a command cannot mean any more.
var ended = []any{"expired", "revoked", "removed", "used", "ended", "aborted"}

// idOf returns the id of what a person calls by name. If several have the name, the error lists
// them all. A text that nothing is called is returned unchanged.
func (c *Command) idOf(cmd *cobra.Command, text string) (string, error) {
	noun := cmd
	for DeclaredPath(noun) != declaredNoun(cmd) {
		noun = noun.Parent()
	}
	of, ok := named[declaredNoun(cmd)]
	if !ok || isID(cmd, text) || strings.Contains(text, order.KeyPrefix) {
		return text, nil
	}
	cl, err := c.Client()
	if err != nil {
		return "", err
	}
	var ids, which, names []string
	err = cl.Pages(cmd.Context(), of.path, func(page jsontext.Value) error {
		members, list := map[string]jsontext.Value{}, []map[string]any{}
		if err := json.Unmarshal(page, &members); err != nil {
			return err
		}
		if err := json.Unmarshal(members[of.member], &list); err != nil {
			return err
		}
		for _, one := range list {
			id, _ := one["id"].(string)
			if one["revoked_at"] != nil || slices.Contains(ended, one["state"]) {
				continue
			}
			said := []string{}
			fits := false
			for _, by := range of.by {
				if name, _ := one[by].(string); name != "" {
					said, names, fits = append(said, by+" "+name), append(names, name), fits || strings.EqualFold(name, text)
				}
			}
			if fits {
				ids, which = append(ids, id), append(which, id+" ("+strings.Join(said, ", ")+")")
			}
		}
		return nil
	})
	switch {
	case err != nil || len(ids) == 1:
		return strings.Join(ids, ""), err
	case len(ids) == 0:
		hint := noun.CommandPath() + " list"
		if near := correction.Nearest(text, names); near != "" {
			hint = QuoteAll(append(strings.Fields(cmd.CommandPath())[1:], near))
		}
		return "", Usagef(hint, "No %s has %q as its %s.", strings.TrimSuffix(noun.Name(), "s"), text, Either(append([]string{"ID"}, of.by...)))
	}
	path := strings.Fields(cmd.CommandPath())[1:]
	hint := QuoteAll(append(path, ids...))
	if !strings.Contains(cmd.Use, "…") {
		hint = QuoteAll(append(path, ids[0]))
	}
	return "", Usagef(hint, "The name %q matches several records: %s. Choose by ID.", text, strings.Join(which, ", "))
}

// Operator checks the name or id of an operator that only selects what a list shows: the control
// plane answers an unknown one with an empty list. flag is its name for the error.
func (c *Command) Operator(ctx context.Context, flag, who string) error {
	if who == "" || who == "all" || who == "control" { // control: what the control plane did by itself
		return nil
	}
	var list api.OperatorList
	if c.Call(ctx, http.MethodGet, "/operators", nil, &list) != nil || len(list.Operators) == 0 {
		return nil // the list itself says what is wrong
	}
	var names []string
	for _, op := range list.Operators {
		if op.ID == who || strings.EqualFold(op.Name, who) {
			return nil
		}
		names = append(names, op.Name)
	}
	hint := "andon operators list"
	if near := correction.Nearest(who, names); near != "" {
		hint = flag + " " + near
	}
	return Usagef(hint, "The flag %s names %q, but there is no such operator.", flag, who)
}
