package list

import (
	"bufio"
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// fence begins and ends a Markdown code block, which people copy with a list.
const fence = "```"

// jsonArray matches the beginning of a JSON array of strings, numbers or objects. Its group has the
// comments and the fence above the array.
var jsonArray = regexp.MustCompile(`^((?:\s*(?:` + fence + `|//|#).*\n)*)\s*\[\s*(?:["{\]]|-?[0-9]+\s*[,\]])`)

// itemReader counts the lines of a JSON text as its items are read, and limits the size of one item.
type itemReader struct {
	source
	line int
}

func (r *itemReader) Read(p []byte) (int, error) {
	if len(r.kept) > bufferBytes {
		return 0, fmt.Errorf("an item in the JSON array is longer than the limit of %d bytes", bufferBytes)
	}
	return r.source.Read(p[:min(len(p), 4<<10)])
}

// lineAt returns the line of an offset, which must not be less than in the call before.
func (r *itemReader) lineAt(offset int64) int {
	r.line += bytes.Count(r.cut(r.at, max(offset, r.at)), []byte("\n"))
	return r.line
}

// checkEnd reads the rest of the text, and refuses anything but a fence after the offset.
func (r *itemReader) checkEnd(offset int64) error {
	line := r.lineAt(offset)
	if _, err := io.Copy(io.Discard, r); err != nil {
		return readError(err, line)
	}
	if rest := bytes.TrimSpace(r.kept); len(rest) > 0 && string(rest) != fence {
		line = r.lineAt(offset + int64(bytes.Index(r.kept, rest)))
		return &LineError{Line: line, Detail: "more text follows the JSON array; use a file that contains only one array"}
	}
	return nil
}

// readJSON reads the items of a JSON array. above is the text before it, with which in begins.
func (x *reading) readJSON(in *bufio.Reader, above []byte) error {
	x.spacing = spacing{} // The lines of a JSON text say nothing about its items.
	text := &itemReader{r: in, line: 1 + bytes.Count(above, []byte("\n"))}
	in.Discard(len(above)) // It cannot fail, because the bytes are in the buffer.
	decoder := jsontext.NewDecoder(text)
	_, err := decoder.ReadToken()
	for err == nil && decoder.PeekKind() != ']' {
		var item jsontext.Value
		if item, err = decoder.ReadValue(); err == nil {
			x.line = text.lineAt(decoder.InputOffset())
			if err := x.takeItem(item); err != nil {
				return lineError(x.line, err)
			}
		}
	}
	if err == nil {
		_, err = decoder.ReadToken()
	}
	if err == nil {
		return text.checkEnd(decoder.InputOffset())
	}
	if bad, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return &LineError{Line: text.lineAt(bad.ByteOffset), Detail: fmt.Sprintf("the file starts like a JSON array, but is not valid JSON: %v", bad.Err)}
	}
	return readError(err, text.line)
}

// takeItem adds an item of a JSON array. The members of an object are chosen like the columns of a table.
func (x *reading) takeItem(item jsontext.Value) error {
	if item.Kind() == '{' {
		var members map[string]jsontext.Value
		if err := json.Unmarshal(item, &members); err != nil {
			return err
		}
		if x.Report.Column == "" {
			if err := x.chooseMember(slices.Sorted(maps.Keys(members))); err != nil {
				return err
			}
		}
		if item = members[x.Report.Column]; item == nil || item.Kind() == 'n' {
			x.Empty.add(x.line)
			return nil
		}
	}
	switch item.Kind() {
	case '0':
		return x.take(string(item))
	case '"':
		entry, err := jsontext.AppendUnquote(nil, item)
		if err != nil {
			return err
		}
		return x.take(strings.TrimSpace(string(entry)))
	}
	return fmt.Errorf("the JSON value %.60q is not a string or a number, so it cannot be a list entry", item)
}

// chooseMember selects the member of objects that has the entries, by the names in the first object.
func (x *reading) chooseMember(names []string) (err error) {
	at := heading(x.set.Dimension(), names)
	if x.Format.Column != "" {
		at, err = named(names, x.Format.Column)
	} else if at >= 0 && unclear(x.set.Dimension(), names, at, nil) != "" {
		at = -1
	}
	if at < 0 || err != nil {
		return fmt.Errorf("the JSON objects have the fields %.40q; use --column to choose the field that contains the %s", names[:min(len(names), looked)], x.set.Dimension())
	}
	x.Report.Column = names[at]
	return nil
}

// listKey matches the line that names a YAML list, such as "users:".
var listKey = regexp.MustCompile(`^[\w .-]+:$`)

// isDocumentMark reports whether a line begins or ends a YAML document or a code block.
func isDocumentMark(line string) bool {
	return line == "---" || line == "..." || strings.HasPrefix(line, fence)
}

// bulletOf returns the text before each item, such as "- ", if a file begins as a YAML or Markdown
// list; else "". One name that begins with a dash does not make a list of the other lines.
func (s *Set) bulletOf(sample []byte) (bullet string) {
	items := 0
	for text := range bytes.Lines(sample) {
		line := s.cutComment(strings.TrimSpace(string(text)))
		switch {
		case line == "" || line[0] == '#' || isDocumentMark(line) || items == 0 && listKey.MatchString(line):
		case items == 0 && (strings.HasPrefix(line, "- ") || strings.HasPrefix(line, "* ")):
			bullet, items = line[:2], 1
		case items == 0 || !strings.HasPrefix(line, bullet) && !listKey.MatchString(line):
			return ""
		case items == looked:
			return bullet
		default:
			items++
		}
	}
	return bullet
}

// takeBullet adds the entry in a line of a YAML or Markdown list.
func (x *reading) takeBullet(line string) error {
	value, isItem := strings.CutPrefix(line, x.Bullet)
	if !isItem {
		if line = x.set.cutComment(line); isDocumentMark(line) || x.First == "" && listKey.MatchString(line) {
			return nil
		}
		return fmt.Errorf("%.60q is not an item of the list above it; use a file with a single list, in which every line starts with %q", line, x.Bullet)
	}
	value = strings.TrimSpace(value)
	if quoted := yamlQuoted.FindStringSubmatch(value); quoted != nil {
		if quoted[1] == "" {
			return x.take(strings.ReplaceAll(quoted[2], "''", "'"))
		}
		entry, err := strconv.Unquote(quoted[1])
		if err != nil {
			return fmt.Errorf("the list entry %.60q has an invalid escape sequence; write the character itself instead", value)
		}
		return x.take(entry)
	}
	if value = x.withoutComment(value); strings.Contains(value, ": ") || strings.ContainsAny(value[:1], `"'[{#`) {
		return fmt.Errorf("the list item %.60q is not a single value; write one entry per item, and quote entries that contain special characters", value)
	}
	if err := x.refuseIDWithText(value); err != nil {
		return err
	}
	return x.take(value)
}

// yamlQuoted matches a value in double or single quotation marks, and a comment after it.
var yamlQuoted = regexp.MustCompile(`^(?:("(?:[^"\\]|\\.)*")|'((?:[^']|'')*)')(?:\s+#.*)?$`)
