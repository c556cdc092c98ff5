package term

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"errors"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// addShow adds andon show ID, which also works without the word show: andon c-12.
func (c *Command) addShow(root *cobra.Command) {
	cmd := &cobra.Command{
		Use: "show ID", Short: "Show the record that has an ID, such as a correction or an incident", Hidden: true, Args: Exactly(1),
		Long: `Show the record that has an ID. If several kinds of records share the ID, all of them are shown. For
example, k-1 can be an API key, a concern and a task. You can leave out the word show.`,
		Example: "  andon k-1",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.showAny(cmd.Context(), root, args[0]) },
	}
	root.AddCommand(cmd)
	first := root.RunE
	root.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 && findKinds(args[0]) != nil {
			return nil
		}
		return NoneBelow(cmd, args)
	}
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 1 {
			return c.showAny(cmd.Context(), root, args[0])
		}
		return first(cmd, args)
	}
}

// showAny shows everything that has an id, each with its kind.
func (c *Command) showAny(ctx context.Context, root *cobra.Command, id string) error {
	id = strings.ToLower(id)
	all := kinds.Find(id)
	if all == nil {
		return Usagef(ShowStatus.With(), "%q is not an ID. An ID has a prefix and a number, such as i-7 for an incident.", id)
	}
	found := map[string]jsontext.Value{}
	var denied error
	for _, k := range all {
		text, err := c.shown(ctx, root, k, id)
		switch p := (*Problem)(nil); {
		case errors.As(err, &p) && p.Status == http.StatusForbidden:
			denied = err
		case errors.As(err, &p) && p.Status == http.StatusNotFound:
		case err != nil:
			return err
		case len(text) > 0:
			if c.Output != "json" {
				if len(found) > 0 {
					c.Printf("\n")
				}
				if len(all) > 1 {
					c.Printf("%s %s\n", words.Capital(k.Name), id)
				}
				_, _ = c.Stdout.Write(text)
			}
			found[k.Name] = jsontext.Value(text)
		}
	}
	switch {
	case len(found) > 0 && c.Output == "json":
		return c.JSON(found)
	case len(found) > 0:
		return nil
	case denied != nil:
		return denied
	}
	names := slicesx.Map(all, func(k *kinds.Kind) string { return k.Name })
	return &Problem{Status: http.StatusNotFound, Code: "not_found", Detail: "There is no " + words.Either(names) + " with the ID " + id + "."}
}

// shown returns what the command of a kind prints about an id.
func (c *Command) shown(ctx context.Context, root *cobra.Command, k *kinds.Kind, id string) ([]byte, error) {
	var out bytes.Buffer
	stdout := c.Stdout
	c.Stdout = &out
	defer func() { c.Stdout = stdout }()
	if k == kinds.Task {
		err := c.showTasks(ctx, id)
		return out.Bytes(), err
	}
	cmd, _ := descendWords(root, words.Commands[k.Command])
	cmd.SetContext(ctx)
	err := cmd.RunE(cmd, []string{id})
	return out.Bytes(), err
}

// showTasks prints the tasks with an id: each incident counts its own.
func (c *Command) showTasks(ctx context.Context, id string) error {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	list, err := Do(ctx, cl, ops.Call(ops.ListTasks).With("id", id))
	if err != nil {
		return err
	}
	if c.Output == "json" && len(list.Tasks) > 0 {
		return c.JSON(list.Tasks)
	}
	for _, t := range list.Tasks {
		due := ""
		if t.Status != "" && t.Status != incident.TaskOpen {
			due = ", " + string(t.Status)
		} else if !t.Due.IsZero() {
			due = ", due " + words.Until(t.Due, c.Now())
		}
		c.Printf("%s of %s  %s%s\n", t.ID, t.Incident, t.Text, due)
	}
	return nil
}
