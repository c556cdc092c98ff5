package sysprompt

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"hash"
	"strings"
	"unicode"

	"github.com/cespare/xxhash/v2"

	"andon/order"
)

// Only short prompts get a sketch of their words, because lines are enough to compare longer ones.
const (
	maxSketchedLines = 8
	maxSketchedWords = 1024
)

// hasher computes the keyed hashes of lines and tool definitions.
type hasher struct{ mac hash.Hash }

func newHasher(key []byte) *hasher {
	return &hasher{hmac.New(sha256.New, deriveKey(key, "prompt changes"))}
}

func deriveKey(key []byte, purpose string) []byte {
	derive := hmac.New(sha256.New, key)
	derive.Write([]byte(purpose))
	return derive.Sum(nil)
}

func (h *hasher) hashText(text string) uint64 {
	h.mac.Reset()
	h.mac.Write([]byte(text))
	return binary.BigEndian.Uint64(h.mac.Sum(nil))
}

func (p samplePart) decode() (value any) {
	if json.Unmarshal(p.json, &value) != nil {
		_ = json.Unmarshal([]byte("{"+string(p.json)+"}"), &value) // A built-in tool can be a member of an object.
	}
	return value
}

// hashTools returns the names of a sample's tools by the hashes of their definitions.
func (h *hasher) hashTools(parts []samplePart) map[order.PromptHash]string {
	hashes := map[order.PromptHash]string{}
	for _, p := range parts {
		if p.tool == "" {
			continue
		}
		value := p.decode()
		if definition, ok := value.(map[string]any); ok {
			delete(definition, "cache_control") // Clients move it to the last tool.
		}
		sorted, _ := json.Marshal(value) // What was decoded can be encoded.
		hashes[order.PromptHash(h.hashText(p.tool+"\n"+string(sorted)))] = p.tool
	}
	return hashes
}

// splitParts returns the lines of a sample's system prompt.
func (h *hasher) splitParts(parts []samplePart) (lines []order.PromptLine) {
	for _, p := range parts {
		if p.tool == "" {
			lines = h.appendLines(lines, p.decode())
		}
	}
	return lines
}

// appendLines appends the lines of a text, a message or a list of its parts.
func (h *hasher) appendLines(lines []order.PromptLine, value any) []order.PromptLine {
	switch v := value.(type) {
	case string:
		rest := strings.TrimSpace(v)
		for rest != "" && len(lines) < order.MaxSampleLines {
			text, _, _ := strings.Cut(rest, "\n")
			line := h.hashLine(strings.TrimSpace(text))
			next := strings.TrimSpace(rest[len(line.Text):])
			line.Gap = rest[len(line.Text) : len(rest)-len(next)]
			lines = append(lines, line)
			rest = next
		}
	case []any:
		for _, part := range v {
			lines = h.appendLines(lines, part)
		}
	case map[string]any:
		return h.appendLines(lines, []any{v["content"], v["parts"], v["text"]})
	}
	return lines
}

func (h *hasher) hashLine(text string) order.PromptLine {
	literal := order.PromptHash(h.hashText(text))
	line := order.PromptLine{Text: text, Hash: literal, Literal: literal}
	if masked := maskNumbers(text); masked != text {
		line.Hash = order.PromptHash(h.hashText(masked))
	}
	return line
}

// appendWords appends the words of a text. In a script that has no spaces, each character counts as a word.
func appendWords(words []string, text string) []string {
	isUnspaced := func(r rune) bool {
		return r > unicode.MaxLatin1 && unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai)
	}
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return !unicode.IsLetter(r) }) {
		switch {
		case len(words) >= maxSketchedWords:
			return words
		case strings.ContainsFunc(word, isUnspaced):
			words = append(words, strings.SplitN(word, "", maxSketchedWords-len(words))...)
		default:
			words = append(words, word)
		}
	}
	return words
}

// sketchWords returns a keyed MinHash sketch, by which an edit of a prompt with one paragraph can be told from another
// prompt. It keeps one byte of each hash, which is too little to recover a word.
func (h *hasher) sketchWords(lines []order.PromptLine) []byte {
	if len(lines) > maxSketchedLines {
		return nil
	}
	var words []string
	for _, line := range lines {
		words = appendWords(words, line.Text)
	}
	if len(words) == 0 {
		return nil
	}
	seed := h.hashText("\nwords") // No line has a line break.
	sketch := make([]byte, order.WordSketchSize)
	var highest [order.WordSketchSize]uint64
	for _, word := range words {
		value := xxhash.Sum64String(word) ^ seed
		for i := range highest {
			value = (value ^ value>>32) * mixer
			if value > highest[i] {
				highest[i] = value
				sketch[i] = byte(value >> 24)
			}
		}
	}
	return sketch
}

// dateWords are the English words of dates and times.
var dateWords = func() map[string]bool {
	all := map[string]bool{}
	for word := range strings.FieldsSeq(`Monday Tuesday Wednesday Thursday Friday Saturday Sunday January February March
		April May June July August September Sept October November December AM PM am pm st nd rd th`) {
		all[word], all[word[:min(len(word), 3)]] = true, true
	}
	return all
}()

// maskNumbers replaces each number or date by 0, with its separators: "1,024" and "Monday, May 1st" both become "0".
func maskNumbers(line string) string {
	var out []byte
	numberEnd := -1 // in out, if only separators have followed the last number
	for line != "" {
		rest := strings.TrimLeftFunc(line, unicode.IsDigit)
		isNumber := len(rest) < len(line)
		if !isNumber {
			rest = strings.TrimLeftFunc(line, unicode.IsLetter)
		}
		token := line[:max(1, len(line)-len(rest))]
		line = line[len(token):]
		switch isNumber = isNumber || dateWords[token]; {
		case isNumber && numberEnd >= 0:
			out = out[:numberEnd]
		case isNumber:
			out = append(out, '0')
			numberEnd = len(out)
		default:
			if out = append(out, token...); !strings.Contains(" ,.:", token) {
				numberEnd = -1
			}
		}
	}
	return string(out)
}
