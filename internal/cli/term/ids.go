package term

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// idPrefixes maps the declared noun of a command to the prefix of the ids that it takes. "" means
// several kinds of ids, or ids from gateways: users have to write these in full.
var idPrefixes = map[string]string{
	"peers":       "x-",
	"acknowledge": "c-", "acknowledgements": "c-", "corrections": "c-", "except": "c-", "extend": "c-", "lift": "c-", "links": "c-", "probe": "c-", "ratify": "c-", "share": "c-", "unlink": "c-",
	"approvals": "a-", "approve": "a-", "decline": "a-", "review": "v-", "adopt": "", "drop": "", "release": "", "reject": "",
	"cases": "t-", "mute": "t-", "mutes": "m-", "unmute": "m-", "notices": "n-", "concern": "k-", "reports": "rp-", "appeals": "ap-", "filings": "f-", "legal-orders": "lo-", "status-pages": "", "signal": "s-", "incident": "i-", "after-action": "i-", "decide": "d-", "runs": "r-", "evidence": "e-", "custody": "case-",
	"keys": "k-", "operators": "op-", "tokens": "t-", "sessions": "s-", "join-token": "jt-", "plan": "w-", "retention": "lh-", "drill": "dr-", "evals": "ev-", "restorations": "rs-", "restore": "", "revert": "",
}

// argumentPrefixes maps argument names in usage lines to the prefix of their ids, if it differs
// from that of the command.
var argumentPrefixes = map[string]string{"INCIDENT": "i-", "SIGNAL": "s-", "COPY": "m-", "TRANSFER": "t-"}

// flagPrefixes maps flags that take an id to its prefix.
var flagPrefixes = map[string]string{"incident": "i-", "correction": "c-", "proposed": "a-"}

// noID marks an argument that is not an id.
const noID = "-"

// readIDs makes all commands below root accept ids in upper or lower case and without their prefix,
// and names instead of ids where there are some. Several ids can be separated by commas.
func (c *Command) readIDs(root *cobra.Command) {
	for _, cmd := range Descendants(root) {
		own, known := IDPrefix(cmd)
		prefixes, several := idArguments(cmd, own)
		if !known || len(prefixes) == 0 || cmd.Parent().Name() == "leaks" { // Leaks have IDs of their own.
			continue
		}
		run, ids := cmd.RunE, idReader{own, prefixes, several}
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			args, err := ids.read(c, cmd, args)
			if err != nil {
				return err
			}
			if err = run(cmd, args); own == "c-" {
				hintAtOtherID(err, args)
			}
			return err
		}
	}
}

// OtherID reports whether text is the id of something else than a correction. Those of emergency orders begin
// like those of evidence.
func OtherID(text string) bool {
	prefix := prefixOf(text)
	return kinds[prefix] != nil && prefix != "c-" && prefix != "e-"
}

// hintAtOtherID adds a hint to the error of a command that was given the id of something else than a correction.
func hintAtOtherID(err error, args []string) {
	var p *Problem
	at := slices.IndexFunc(args, OtherID)
	if at < 0 || !errors.As(err, &p) || p.Code != "not_found" {
		return
	}
	id := strings.ToLower(args[at])
	hint := "The ID of a correction begins with c-. To see what " + id + " is, run: andon " + id
	if prefixOf(id) == "i-" {
		hint = "This command needs the ID of a correction, not of an incident. To list the incident's corrections, run: andon incidents show " + id
	}
	p.Hint = hint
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

// IDPrefix returns the prefix of the ids that a command takes; known is false if it takes none.
func IDPrefix(cmd *cobra.Command) (prefix string, known bool) {
	prefix, known = idPrefixes[declaredNoun(cmd)]
	return prefix, known
}

// idArguments returns the id prefix of each argument of a command. several reports whether the last
// argument can be repeated.
func idArguments(cmd *cobra.Command, own string) (prefixes []string, several bool) {
	for _, word := range strings.Fields(cmd.Use)[1:] {
		word, several = strings.CutSuffix(strings.Trim(word, "[]"), "…")
		prefix, other := argumentPrefixes[word]
		switch {
		case slices.Contains([]string{"ID", "CASE", "RUN", "HOLD", "INTO"}, word):
			prefix = own
		case !other:
			prefix = noID
		}
		if prefixes = append(prefixes, prefix); several {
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
