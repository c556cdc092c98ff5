package term

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/internal/lib/words"
)

// addNouns makes every noun accept list, show ID and a bare ID, where it has no such subcommand.
func (c *Command) addNouns(root *cobra.Command) {
	for _, cmd := range Descendants(root) {
		if hasFact(cmd, nounFact) {
			c.setUpNoun(cmd)
		}
	}
}

func (c *Command) setUpNoun(cmd *cobra.Command) {
	n := noun{Command: c, list: below(cmd, "list"), show: below(cmd, "show"), valid: cmd.Args, run: cmd.RunE}
	if n.list == nil {
		original := *cmd // It keeps the function that lists.
		n.list = &original
	} else {
		n.run = n.listed
	}
	if usage := strings.Fields(cmd.Use); len(usage) > 1 {
		n.reads = !strings.HasPrefix(usage[1], "[--")
	}
	cmd.Args = n.args
	cmd.RunE = n.do
	if hasFact(cmd, recordsFact) {
		addReadingVerbs(cmd)
	}
}

// addReadingVerbs adds list and show as subcommands to a noun that handles these verbs itself, so that help and
// completion offer them.
func addReadingVerbs(noun *cobra.Command) {
	records := noun.Annotations[recordsFact]
	prefix, _ := IDPrefix(noun)
	argument, example, isSet := strings.Cut(noun.Annotations[showExampleFact], " ")
	if !isSet {
		argument, example = "ID", prefix+"1"
	}
	list := newReadingVerb(noun, "list", "List the "+records)
	verbs := []*cobra.Command{list}
	if hasFact(noun, offersShowFact) {
		show := newReadingVerb(noun, "show", "Show one of the "+records+" in detail")
		show.Use += " " + argument
		show.Example = "  " + noun.CommandPath() + " show " + example
		verbs = append(verbs, show)
	} else {
		list.Use += " [ID]"
		list.Example = "  " + noun.CommandPath() + " list " + example
	}
	verbs = slices.DeleteFunc(verbs, func(verb *cobra.Command) bool { return below(noun, verb.Name()) != nil })
	declared := noun.Commands()
	noun.RemoveCommand(declared...)
	noun.AddCommand(append(verbs, declared...)...)
}

// newReadingVerb returns a subcommand that passes its name and its arguments on to the noun.
func newReadingVerb(noun *cobra.Command, verb, short string) *cobra.Command {
	sub := &cobra.Command{Use: verb, Short: short}
	setFact(sub, generatedFact, "")
	sub.Flags().AddFlagSet(noun.Flags())
	sub.Args = func(_ *cobra.Command, args []string) error { return noun.Args(noun, append([]string{verb}, args...)) }
	sub.RunE = func(cmd *cobra.Command, args []string) error {
		noun.SetContext(cmd.Context())
		return noun.RunE(noun, append([]string{verb}, args...))
	}
	return sub
}

// noun is a command that lists something.
type noun struct {
	*Command
	list, show *cobra.Command // show is nil if the list has to do
	reads      bool           // the command itself takes an id
	valid      cobra.PositionalArgs
	run        func(*cobra.Command, []string) error
}

// verb splits list or show off the arguments.
func verb(args []string) (string, []string) {
	if len(args) > 0 && (args[0] == "list" || args[0] == "show") {
		return args[0], args[1:]
	}
	return "", args
}

func (n *noun) args(cmd *cobra.Command, args []string) error {
	verb, rest := verb(args)
	named := n.show == nil || strings.Contains(n.show.Use, "NAME")
	switch {
	case verb == "show" && len(rest) != 1:
		return Usagef(ActionOf(cmd, "show", "ID"), "This command needs 1 argument, but you gave %d.", len(rest))
	case !n.reads && len(rest) == 1 && (verb == "show" || verb == "" && (isID(cmd, rest[0]) || named && !resemblesVerb(cmd, rest[0]))):
		return nil
	case verb == "" && len(rest) > 1 && len(likeCommands(cmd, rest[0])) > 0:
		return unknownCommand(cmd, rest[0])
	case n.valid == nil:
		return nil
	}
	return n.valid(cmd, rest)
}

// resemblesVerb reports whether an argument is probably a mistyped verb of a noun, and not the name of a record.
func resemblesVerb(noun *cobra.Command, argument string) bool {
	return slices.ContainsFunc(noun.Commands(), func(sub *cobra.Command) bool {
		return !hasFact(sub, generatedFact) && resembles(argument, sub.Name())
	})
}

// listed lists what a group of commands is about. Who has not said where gets its help.
func (n *noun) listed(cmd *cobra.Command, _ []string) error {
	n.list.SetContext(cmd.Context())
	err := n.list.RunE(n.list, nil)
	var u *UsageError
	switch {
	case errors.As(err, &u):
		return cmd.Help()
	case err == nil && n.Interactive && n.Output != "json":
		n.Printf("To see more commands, run: %s\n", ActionOf(cmd, "--help"))
	}
	return err
}

func (n *noun) do(cmd *cobra.Command, args []string) error {
	verb, args := verb(args)
	if n.reads || len(args) == 0 {
		return n.run(cmd, args)
	}
	var err error
	if n.show != nil {
		n.show.SetContext(cmd.Context())
		err = n.show.RunE(n.show, args)
	} else {
		err = n.pick(cmd, args[0])
	}
	if p := (*Problem)(nil); verb != "" || isID(cmd, args[0]) || !errors.As(err, &p) || p.Status != http.StatusNotFound {
		return err
	}
	if cmd.HasAvailableSubCommands() {
		return unknownName(cmd, args[0])
	}
	return Usagef(ActionOf(cmd, "list"), "%v", err)
}

// isID reports whether text is an id of the kind that a command takes.
func isID(cmd *cobra.Command, text string) bool {
	prefix, known := IDPrefix(cmd)
	number, ok := strings.CutPrefix(readID(prefix, text), prefix)
	return known && ok && number != "" && number[0] >= '0' && number[0] <= '9'
}

// pick shows what the list has under an id or a name.
func (n *noun) pick(cmd *cobra.Command, id string) error {
	if prefix, known := IDPrefix(cmd); known {
		id = readID(prefix, id)
	}
	if all := n.list.Flags().Lookup("all"); all != nil {
		_ = all.Value.Set("true")
	}
	n.list.SetContext(cmd.Context())
	run := n.list.RunE
	var listed bytes.Buffer
	stdout, output := n.Stdout, n.Output
	n.Stdout, n.Output = &listed, "json"
	err := run(n.list, nil)
	n.Stdout, n.Output = stdout, output
	if err != nil {
		return err
	}
	found := 0
	for _, record := range records(listed.Bytes()) {
		var of map[string]any
		if json.Unmarshal(record, &of) != nil || of["id"] != id && of["name"] != id &&
			!slices.ContainsFunc(nameFields(cmd), func(member string) bool { return of[member] == id }) {
			continue
		}
		if found++; n.Output == "json" {
			err = errors.Join(err, n.JSON(record))
			continue
		}
		if found > 1 {
			n.Printf("\n")
		}
		err = errors.Join(err, n.Command.printRecord(record, ""))
	}
	if found == 0 {
		return &Problem{Status: http.StatusNotFound, Code: "not_found", Detail: fmt.Sprintf("None of the %s has the ID or name %q.", cmp.Or(cmd.Annotations[recordsFact], "records"), id), Hint: ActionOf(cmd, "list").Command()}
	}
	return err
}

// records returns the elements of a JSON list, or of the lists in an object.
func records(data jsontext.Value) (out []jsontext.Value) {
	if json.Unmarshal(data, &out) == nil {
		return out
	}
	var members map[string]jsontext.Value
	_ = json.Unmarshal(data, &members) // anything else has no records
	for _, m := range members {
		var list []jsontext.Value
		if json.Unmarshal(m, &list) == nil {
			out = append(out, list...)
		}
	}
	return out
}

// fieldLabel turns the name of a JSON field into the label of a row.
func fieldLabel(name string) string {
	if name == "id" {
		return "ID"
	}
	return words.Capital(strings.ReplaceAll(name, "_", " "))
}

// printRecord prints the members of a JSON object, one per line. It indents the members of a nested object, and
// leaves their names as they are because they can be data.
func (c *Command) printRecord(record jsontext.Value, indent string) error {
	in := jsontext.NewDecoder(bytes.NewReader(record))
	if _, err := in.ReadToken(); err != nil {
		return err
	}
	for in.PeekKind() == '"' {
		name, err := in.ReadToken()
		if err != nil {
			return err
		}
		label := indent + Tidy(name.String())
		if indent == "" {
			label = fieldLabel(label)
		}
		value, err := in.ReadValue()
		if err != nil {
			return err
		}
		text := string(value)
		if text == "[]" || text == "{}" || text == `""` || text == "null" {
			continue
		}
		if nested := listObjects(value); len(nested) > 0 {
			for _, object := range nested {
				c.Printf("%s\n", label)
				if err := c.printRecord(object, indent+"  "); err != nil {
					return err
				}
			}
			continue
		}
		if value.Kind() == '"' {
			if err := json.Unmarshal(value, &text); err != nil {
				return err
			}
		}
		var list []string
		if json.Unmarshal(value, &list) == nil {
			text = strings.Join(list, ", ")
		}
		if at, err := time.Parse(time.RFC3339, text); err == nil {
			text = at.Format(time.RFC3339) + " (" + words.Until(at, c.Now()) + ")"
		}
		c.Printf("%-*s %s\n", 14+len(indent), label, text)
	}
	return nil
}

// listObjects returns a JSON object itself, or the elements of a list of objects. It returns nil for any other value.
func listObjects(value jsontext.Value) []jsontext.Value {
	if value.Kind() == '{' {
		return []jsontext.Value{value}
	}
	var list []jsontext.Value
	if json.Unmarshal(value, &list) != nil || slices.ContainsFunc(list, func(v jsontext.Value) bool { return v.Kind() != '{' }) {
		return nil
	}
	return list
}
