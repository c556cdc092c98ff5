package search

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"andon/internal/gateway/transcript"
	"andon/internal/lib/detect"
	"andon/internal/wire/step"
	"andon/order"
)

// excerptContext is the number of bytes that an excerpt has on each side of its match.
const excerptContext = 60

// scanSessions searches sessions for the pattern.
func (j *job) scanSessions(ctx context.Context) {
	m, err := newMatcher(j.ask.Pattern)
	if err != nil {
		j.addGaps("the gateway cannot search for this text")
		j.listSessions()
		return
	}
	j.visitSessions(ctx, func(session transcript.Session) {
		j.atLowPriority(ctx, func() { j.report(session, m.searchSession(j.store, session)) })
	})
}

// matcher finds a pattern in texts, and reuses its memory.
type matcher struct {
	set       *detect.Set
	scanner   *detect.Scanner
	text      []byte
	unescaped []byte

	isPlain bool // Only a \u escape can hide the pattern.
}

func newMatcher(pattern string) (*matcher, error) {
	set, err := detect.Compile(detect.Spec{Literals: []string{pattern}, Fold: true})
	if err != nil {
		return nil, err
	}
	hasShortEscape := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"\/`, r) } // or may fold to one that has
	return &matcher{set: set, scanner: set.Scanner(), isPlain: !strings.ContainsFunc(pattern, hasShortEscape)}, nil
}

// searchSession skims a session, and reads it only if it matches, to find the first request with the match.
func (m *matcher) searchSession(store *transcript.Store, session transcript.Session) finding {
	isMatch := false
	gaps := store.Skim(session, func(s transcript.RawStep) {
		if !isMatch {
			_, isMatch = m.searchStep(s)
		}
	})
	if !isMatch {
		return finding{gaps: gaps}
	}
	t := store.Read(session)
	isSearched := map[*transcript.Message]bool{}
	for i := range t.Requests {
		request := &t.Requests[i]
		for _, message := range slices.Concat(request.Sent, request.Received) {
			if isSearched[message] {
				continue
			}
			isSearched[message] = true
			if excerpt, found := m.searchMessage(message); found {
				return finding{match: newMatch(session, request, excerpt), gaps: t.Gaps}
			}
		}
	}
	return finding{gaps: t.Gaps}
}

func (m *matcher) searchMessage(message *transcript.Message) (excerpt string, found bool) {
	for _, s := range message.Steps {
		raw := transcript.RawStep{Kind: []byte(s.Kind), Tool: []byte(s.Tool), Text: []byte(s.Text)}
		if excerpt, found := m.searchStep(raw); found {
			return excerpt, true
		}
	}
	return "", false
}

// searchStep returns the text around the first match in a step. Tools' arguments and results are often JSON, so they
// are searched both with and without their escapes.
func (m *matcher) searchStep(s transcript.RawStep) (excerpt string, found bool) {
	isCall := step.Kind(s.Kind) == step.ToolCall
	isResult := step.Kind(s.Kind) == step.ToolResult
	text := s.Text
	if isCall {
		m.text = append(m.text[:0], s.Tool...)
		m.text = append(m.text, ' ')
		m.text = append(m.text, s.Text...)
		text = m.text
	}
	if match, found := m.find(text); found {
		return cutExcerpt(text, match), true
	}
	escape := []byte(`\`)
	if m.isPlain {
		escape = []byte(`\u`)
	}
	if !isCall && !isResult || !bytes.Contains(s.Text, escape) {
		return "", false
	}
	m.unescaped = appendUnescaped(m.unescaped[:0], text)
	if match, found := m.find(m.unescaped); found {
		return cutExcerpt(m.unescaped, match), true
	}
	return "", false
}

// find returns the first match. As for filters, the start of the pattern counts if many invisible characters follow it.
func (m *matcher) find(text []byte) (detect.Match, bool) {
	m.scanner.Reset(m.set)
	if match, found := m.scanner.Write(text); found {
		return match, true
	}
	return m.scanner.End()
}

func cutExcerpt(text []byte, match detect.Match) string {
	start := max(0, int(match.Start)-excerptContext)
	end := min(len(text), int(match.End)+excerptContext, start+order.MaxSearchExcerpt/2)
	excerpt := strings.ToValidUTF8(string(text[start:end]), "")
	if start > 0 {
		excerpt = "…" + excerpt
	}
	if end < len(text) {
		excerpt += "…"
	}
	return excerpt
}

// unescapedBytes has the meaning of each character that can follow a backslash in JSON, except for u.
var unescapedBytes = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// appendUnescaped appends text with its JSON escapes decoded. Other backslashes stay.
func appendUnescaped(out, text []byte) []byte {
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 || at == len(text)-1 {
			return append(out, text...)
		}
		out = append(out, text[:at]...)
		text = text[at:]
		if plain := unescapedBytes[text[1]]; plain != 0 {
			out = append(out, plain)
			text = text[2:]
		} else if r, length := readUnicodeEscape(text); length > 0 {
			out = utf8.AppendRune(out, r)
			text = text[length:]
		} else {
			out = append(out, '\\')
			text = text[1:]
		}
	}
}

// readUnicodeEscape reads \uXXXX, or a surrogate pair of them. The length is 0 if text starts with neither.
func readUnicodeEscape(text []byte) (r rune, length int) {
	first, ok := readCodeUnit(text)
	if !ok {
		return 0, 0
	}
	if utf16.IsSurrogate(first) {
		second, _ := readCodeUnit(text[6:])
		if pair := utf16.DecodeRune(first, second); pair != utf8.RuneError {
			return pair, 12
		}
	}
	return first, 6
}

func readCodeUnit(text []byte) (rune, bool) {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0, false
	}
	unit, err := strconv.ParseUint(string(text[2:6]), 16, 16)
	return rune(unit), err == nil
}
