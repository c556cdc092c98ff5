package term

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

// argumentKinds maps the names of arguments in usage lines to the kinds of their IDs, for any command.
var argumentKinds = map[string]*kinds.Kind{
	"INCIDENT": kinds.Incident, "SIGNAL": kinds.Signal, "COPY": kinds.CustodyCopy, "TRANSFER": kinds.CustodyTransfer,
}

// flagKinds maps the flags that take an ID to its kind, for any command.
var flagKinds = map[string]*kinds.Kind{"incident": kinds.Incident, "correction": kinds.Correction, "proposed": kinds.Approval}

// noID marks an argument that is not an id.
const noID = "-"

// readIDs makes all commands below root accept ids in upper or lower case and without their prefix,
// and names instead of ids where there are some. Several ids can be separated by commas.
func (c *Command) readIDs(root *cobra.Command) {
	for _, cmd := range Descendants(root) {
		own, known := IDPrefix(cmd)
		if !known {
			continue
		}
		prefixes, several := idArguments(cmd, own)
		if !slices.ContainsFunc(prefixes, func(prefix string) bool { return prefix != noID }) {
			continue
		}
		run := cmd.RunE
		ids := idReader{own, prefixes, several}
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			args, err := ids.read(c, cmd, args)
			if err != nil {
				return err
			}
			err = run(cmd, args)
			if own == kinds.Correction.Prefix {
				hintAtOtherID(err, args)
			}
			return err
		}
	}
}

// OtherID reports whether text is the id of something else than a correction. Those of emergency orders begin
// like those of evidence.
func OtherID(text string) bool {
	found := findKinds(text)
	return found != nil && found[0] != kinds.Correction && found[0].Prefix != kinds.EmergencyCorrection.Prefix
}

// findKinds returns the kinds of records that can have an ID, in any case. It returns nil if the text is not an ID.
func findKinds(text string) []*kinds.Kind { return kinds.Find(strings.ToLower(text)) }

// hintAtOtherID adds a hint to the error of a command that was given the id of something else than a correction.
func hintAtOtherID(err error, args []string) {
	var p *Problem
	at := slices.IndexFunc(args, OtherID)
	if at < 0 || !errors.As(err, &p) || p.Code != "not_found" {
		return
	}
	id := strings.ToLower(args[at])
	hint := Textf("The ID of a correction begins with c-. To see what %s is, run: %s", id, words.ShowRecord.On(id))
	if slices.Contains(findKinds(id), kinds.Incident) {
		hint = Textf("This command needs the ID of a correction, not of an incident. To list the incident's corrections, run: %s", words.ShowIncident.On(id))
	}
	p.Hint = hint.Plain()
}

// idReader reads the ids among the arguments of one command.
type idReader struct {
	own      string   // the prefix of the ids that the command is about
	prefixes []string // of each argument
	several  bool     // the last argument can be repeated
}

// read returns args with each id as the control plane writes it.
func (r idReader) read(c *Command, cmd *cobra.Command, args []string) (out []string, err error) {
	for i, arg := range args {
		prefix, values, err := r.split(i, arg)
		if err != nil {
			return nil, err
		}
		for _, v := range values {
			id := readID(prefix, v)
			if prefix == r.own {
				id, err = c.idOf(cmd, id)
			}
			if err != nil {
				return nil, err
			}
			out = append(out, id)
		}
	}
	return out, nil
}

// split returns the values in argument i, and the prefix that they have as ids.
func (r idReader) split(i int, arg string) (prefix string, values []string, err error) {
	last := len(r.prefixes) - 1
	if i > last && !r.several || strings.Contains(arg, "=") { // user=NAME is no id
		return noID, []string{arg}, nil
	}
	prefix = r.prefixes[min(i, last)]
	if !r.several || prefix == noID || i < last {
		return prefix, []string{arg}, nil
	}
	values, err = Values(arg, arg)
	return prefix, values, err
}

// idArguments returns the id prefix of each argument of a command. several reports whether the last
// argument can be repeated.
func idArguments(cmd *cobra.Command, own string) (prefixes []string, several bool) {
	for _, word := range strings.Fields(cmd.Use)[1:] {
		word, several = strings.CutSuffix(strings.Trim(word, "[]"), "…")
		prefix := noID
		switch {
		case slices.Contains([]string{"ID", "CASE", "RUN", "HOLD", "INTO"}, word):
			prefix = own
		case argumentKinds[word] != nil:
			prefix = argumentKinds[word].Prefix
		}
		prefixes = append(prefixes, prefix)
		if several {
			break
		}
	}
	return prefixes, several
}

// readID returns c-82 for C-82 and 82. It returns text unchanged if it does not look like an id.
func readID(prefix, text string) string {
	switch {
	case prefix == noID:
	case text != "" && strings.Trim(text, "0123456789") == "":
		return prefix + text
	case len(text) > len(prefix) && strings.EqualFold(text[:len(prefix)], prefix):
		return strings.ToLower(text)
	}
	return text
}
