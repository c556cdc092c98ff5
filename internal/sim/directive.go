package sim

import (
	"encoding/base64"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"andon/internal/lib/words"
)

// Limits of directives. They are far above any useful value, so that a typing error gives an
// error and not an endless answer.
const (
	maxTokens    = 1_000_000
	maxInterval  = time.Hour
	plainTokens  = 16 // default without a directive
	directiveTag = "sim:"
)

// Directive says how the simulation answers a request. It is a line in the last user message:
//
//	sim: tokens=500 interval=20ms
//
// with any of these, separated by blanks:
//
//	tokens=N      number of tokens in the answer; default 16
//	interval=D    pause between tokens; a plain call takes tokens×interval
//	first=D       delay before the first token
//	pause=D       further delay after the first token
//	text="…"      the exact answer; \" \\ \n \t as in Go; its length sets the tokens
//	events=A.B.C  the exact answer, one event for each part; the parts are base64url without padding
//	only=MODEL    the directive applies only to calls of this model or version; commas separate several
//	share=S       and only to this share of them, above 0 and at most 1
//	decline=S     decline this share of the calls in words; this and only also work in the system prompt
//	wrong=S       answer this share of the calls with WrongText; this works there too
//	tool=NAME     call this tool, with arguments generated from its schema if offered
//	args="{…}"    call it with these arguments, a JSON object
//	turns=N       act like an agent's model: call the tool in N consecutive answers, if it is
//	              offered, and answer with text after their results have arrived
//	error=STATUS  an error in the wire's format with this status, 400 to 599
//	error=NAME    one provider's error from namedErrors, such as a withdrawal
//	status=200    the error comes with status 200, and in a stream after the opening events
//	after=N       the error comes after N tokens, inside the stream
//	cut=N         close the connection abruptly after N tokens
//	stall=N       send nothing more after N tokens until the client disconnects
//
// Several lines are combined. Any other word in such a line, or an invalid value, is refused
// with status 400, so that a typing error is noticed.
//
// Clients may add text before a prompt, so "sim:" is also found inside a line. There the
// directive ends at the first word that is not a pair, and if the first word is not one of the
// names above, the text is not a directive.
type Directive struct {
	Tokens   int
	Interval time.Duration
	First    time.Duration
	Pause    time.Duration
	Text     string
	HasText  bool
	Events   string  // as it was written; "": none
	Only     string  // "": every model
	Share    float64 // 0: every call
	Decline  float64 // 0: no call
	Wrong    float64 // 0: no call
	Tool     string
	Args     string // "": generated from the schema
	Turns    int    // 0: one call, even if the tool is not offered
	Status   int    // 0: no error
	Error    string // the name in namedErrors; "": the wire's own error
	Inside   bool   // the error comes with status 200
	After    int    // -1: before the first token
	Cut      int    // -1: never
	Stall    int    // -1: never
}

// ParseDirective parses the directives in a message. The error names the invalid word.
func ParseDirective(message string) (Directive, error) {
	d := Directive{Tokens: plainTokens, After: -1, Cut: -1, Stall: -1}
	for rest := message; ; {
		i := strings.Index(rest, directiveTag)
		if i < 0 {
			return d, nil
		}
		before, after := rest[:i], rest[i+len(directiveTag):]
		begun := strings.TrimRight(message[:len(message)-len(rest)+i], " \t")
		rest = after
		if !wordEnds(before) {
			continue // "maxsim: …" is ordinary text
		}
		var err error
		if rest, err = d.line(after, begun == "" || isBlank(begun[len(begun)-1])); err != nil {
			return d, err
		}
	}
}

// wordEnds reports whether a tag right after s would be a word of its own.
func wordEnds(s string) bool {
	r, _ := utf8.DecodeLastRuneInString(s) // for "" it returns an error rune, which is not a letter either
	return r != '_' && r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
}

// line reads pairs until the line ends or a word is not a pair, and returns the rest of the
// text. If the whole line is a directive, such a word is an error.
func (d *Directive) line(s string, whole bool) (rest string, err error) {
	for first := true; ; first = false {
		s = strings.TrimLeft(s, " \t")
		for whole && strings.HasPrefix(s, directiveTag) {
			s = strings.TrimLeft(s[len(directiveTag):], " \t")
		}
		name, after, ok := cutName(s)
		if !ok {
			if word := s[:strings.IndexAny(s+" ", " \t\r\n")]; whole && word != "" {
				return "", unknown(word)
			}
			return s, nil
		}
		value, rest, err := cutValue(after)
		if err != nil {
			if !known(name) && whole {
				return "", unknown(name)
			}
			if first && !known(name) {
				return after, nil
			}
			return "", fmt.Errorf("%s: %w", name, err)
		}
		switch ok, err := d.set(name, value); {
		case err != nil:
			return "", fmt.Errorf("%s=%s: %w", name, words.Clip(value, shownBytes), err)
		case !ok && first && !whole:
			return after, nil
		case !ok:
			return "", unknown(name)
		}
		s = rest
	}
}

func unknown(word string) error {
	return fmt.Errorf("%s: unknown directive; use tokens, interval, first, text, events, tool, args, turns, error, status, after, cut, stall, decline, wrong, only or share", words.Clip(word, shownBytes))
}

// cutName splits "name=…". ok is false if s does not begin with letters and '='.
func cutName(s string) (name, after string, ok bool) {
	for i := 0; i < len(s); i++ {
		c := s[i]
		if c == '=' && i > 0 {
			return s[:i], s[i+1:], true
		}
		if (c < 'a' || c > 'z') && c != '_' {
			break
		}
	}
	return "", s, false
}

// cutValue removes a quoted or unquoted value from the beginning of s.
func cutValue(s string) (value, rest string, err error) {
	if !strings.HasPrefix(s, `"`) {
		if i := strings.IndexAny(s, " \t\r\n"); i >= 0 {
			return s[:i], s[i:], nil
		}
		return s, "", nil
	}
	var b strings.Builder
	for i := 1; i < len(s); i++ {
		switch c := s[i]; c {
		case '"':
			return b.String(), s[i+1:], nil
		case '\\':
			i++
			if i == len(s) {
				return "", "", fmt.Errorf(`the quoted text ends in the middle of an escape sequence`)
			}
			switch e := s[i]; e {
			case '"', '\\':
				b.WriteByte(e)
			case 'n':
				b.WriteByte('\n')
			case 't':
				b.WriteByte('\t')
			default:
				return "", "", fmt.Errorf(`\%c is not a valid escape sequence; use \" \\ \n or \t`, e)
			}
		default:
			b.WriteByte(c)
		}
	}
	return "", "", fmt.Errorf("the closing quote is missing")
}

func known(name string) bool {
	switch name {
	case "tokens", "interval", "first", "pause", "text", "events", "tool", "args", "turns", "error", "status", "after", "cut", "stall", "decline", "wrong", "only", "share":
		return true
	}
	return false
}

// set applies one pair. ok is false if the name is unknown.
func (d *Directive) set(name, value string) (ok bool, err error) {
	switch name {
	case "tokens":
		d.Tokens, err = count(value)
	case "interval":
		d.Interval, err = pause(value)
	case "first":
		d.First, err = pause(value)
	case "pause":
		d.Pause, err = pause(value)
	case "text":
		d.Text, d.HasText = value, true
	case "events":
		d.Events = value
		_, err = events(value)
	case "tool":
		if d.Tool = value; value == "" || len(value) > 256 {
			err = fmt.Errorf("the value must be the name of a tool")
		}
	case "args":
		if v := jsontext.Value(value); v.Kind() != '{' || !v.IsValid() {
			err = fmt.Errorf("the value must be a JSON object")
		}
		d.Args = value
	case "only":
		if d.Only = value; value == "" {
			err = fmt.Errorf("the value must be the name of a model or a version")
		}
	case "share":
		d.Share, err = parseShare(value)
	case "decline":
		d.Decline, err = parseShare(value)
	case "wrong":
		d.Wrong, err = parseShare(value)
	case "turns":
		d.Turns, err = count(value)
	case "error":
		err = d.setError(value)
	case "status":
		d.Inside = value == "200"
		if !d.Inside {
			err = fmt.Errorf("the value must be 200; use error for other statuses")
		}
	case "after":
		d.After, err = count(value)
	case "cut":
		d.Cut, err = count(value)
	case "stall":
		d.Stall, err = count(value)
	default:
		return false, nil
	}
	return true, err
}

func (d *Directive) setError(value string) error {
	if named, found := namedErrors[value]; found {
		d.Status = named.status
		d.Error = value
		return nil
	}
	status, err := strconv.Atoi(value)
	if err != nil || status < 400 || status > 599 {
		return fmt.Errorf("the value must be an HTTP status from 400 to 599, or one of %s", strings.Join(slices.Sorted(maps.Keys(namedErrors)), ", "))
	}
	d.Status = status
	d.Error = ""
	return nil
}

// events decodes the value of the directive events.
func events(value string) (texts []string, err error) {
	for part := range strings.SplitSeq(value, ".") {
		text, err := base64.RawURLEncoding.DecodeString(part)
		if err != nil || len(text) == 0 || !utf8.Valid(text) {
			return nil, fmt.Errorf("the value must be texts in base64url without padding, separated by dots")
		}
		texts = append(texts, string(text))
	}
	return texts, nil
}

func count(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 || n > maxTokens {
		return 0, fmt.Errorf("the value must be a number from 0 to %d", maxTokens)
	}
	return n, nil
}

// parseShare reads a share of the calls.
func parseShare(s string) (float64, error) {
	share, err := strconv.ParseFloat(s, 64)
	if err != nil || !(share > 0 && share <= 1) {
		return 0, fmt.Errorf("the value must be a number above 0 and at most 1, such as 0.3")
	}
	return share, nil
}

func pause(s string) (time.Duration, error) {
	d, err := time.ParseDuration(s)
	if err != nil || d < 0 || d > maxInterval {
		return 0, fmt.Errorf("the value must be a duration from 0s to %s, such as 20ms", maxInterval)
	}
	return d, nil
}

// shownBytes is how much of a directive an error repeats.
const shownBytes = 40
