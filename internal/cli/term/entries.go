package term

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"strings"

	"andon/correction"
)

// ClearTextHelp is the paragraph on end users' ids in the help of exports.
const ClearTextHelp = `The export contains the IDs of end users as they were typed or sent in scopes, signals, decisions and
reasons. These IDs cannot be erased from the audit log. To keep them out, use pseudonyms or lists.`

// SaveEntries is Command.Save for ledger entries as JSON lines. It says on stderr if they name end users.
func SaveEntries(c *Command, name string, write func(w io.Writer) error) error {
	var found userFinder
	err := c.Save(name, func(w io.Writer) error { return write(io.MultiWriter(w, &found)) })
	if err == nil && found.entries > 0 {
		fmt.Fprintf(c.Stderr, "warning: The export names end users in clear text, in at least %s. Check who may receive it.\n", Entries(found.entries))
	}
	return err
}

// userFinder counts the lines in which a member for end users has a value that is no pseudonym.
type userFinder struct {
	line    []byte // so far
	entries uint64
}

var (
	userMember = regexp.MustCompile(`"(?:user|users|users_out)":\[?((?:"(?:[^"\\]|\\.)*",?)+\]|"(?:[^"\\]|\\.)*")`)
	jsonString = regexp.MustCompile(`"((?:[^"\\]|\\.)*)"`)
)

func (f *userFinder) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		if f.line = append(f.line, part...); part[len(part)-1] == '\n' {
			if namesUser(f.line) {
				f.entries++
			}
			f.line = f.line[:0]
		}
	}
	return len(p), nil
}

func namesUser(line []byte) bool {
	for _, member := range userMember.FindAllSubmatch(line, -1) {
		for _, value := range jsonString.FindAllSubmatch(member[1], -1) {
			if user := string(value[1]); user != "" && !correction.IsPseudonym(user) && !strings.HasSuffix(user, "__:value") { // the last is a variable of a playbook
				return true
			}
		}
	}
	return false
}
