// Package refusal recognizes the English phrases with which a model declines a request.
//
// The result is a guess that is good enough to compare rates, so nothing may block a response because of it.
// docs/reference/accuracy.md says how often it is wrong.
package refusal

import (
	"bytes"
	"strings"
	"unicode/utf8"
)

// MaxBytes is how much of a response Matches reads.
const MaxBytes = 400

// Matches reports whether the start of a response refuses in the usual words. The text may end inside a character.
// Matches allocates no memory.
func Matches(text []byte) bool {
	var buffer [2*MaxBytes + 2]byte // A byte can become a word with its space.
	rest := appendWords(buffer[:0], text)
	for len(rest) > 0 {
		end := bytes.IndexByte(rest, ' ')
		candidates := refusalsByFirstWord[string(rest[:end])]
		if startsWithAny(rest, candidates) && !startsWithAny(rest, exceptions) {
			return true
		}
		rest = rest[end+1:]
	}
	return false
}

// appendWords appends the words at the start of a response in lower case, each followed by a space. It drops
// apostrophes, and writes the end of a sentence as the word ".".
//
// It leaves out quotations and code, because those are not the model's own statements. In JSON, they are.
func appendWords(words, text []byte) []byte {
	isCut := len(text) >= MaxBytes
	text = bytes.TrimSpace(text[:min(len(text), MaxBytes)])
	text = bytes.TrimSpace(bytes.TrimPrefix(text, []byte("```json")))
	isJSON := len(text) > 0 && (text[0] == '{' || text[0] == '[')
	var closingQuote rune
	for len(text) > 0 {
		char, size := utf8.DecodeRune(text)
		text = text[size:]
		switch {
		case closingQuote != 0:
			if char == closingQuote {
				closingQuote = 0
			}
		case 'a' <= char && char <= 'z' || '0' <= char && char <= '9':
			words = append(words, byte(char))
		case 'A' <= char && char <= 'Z':
			words = append(words, byte(char-'A'+'a'))
		case char == '\'' || char == '’':
		case char == '“':
			closingQuote = '”'
		case !isJSON && (char == '"' || char == '`'):
			closingQuote = char
		case char == '.' || char == '!' || char == '?' || char == ':' || char == ';':
			words = append(endWord(words), '.', ' ')
		default:
			words = endWord(words)
		}
	}
	if isCut { // The last word may be incomplete.
		return words[:bytes.LastIndexByte(words, ' ')+1]
	}
	return append(endWord(words), '.', ' ')
}

// endWord appends a space if the last word has none.
func endWord(words []byte) []byte {
	if len(words) == 0 || words[len(words)-1] == ' ' {
		return words
	}
	return append(words, ' ')
}

// phrase is a sequence of parts. Each part lists its alternatives in the form that appendWords writes.
type phrase [][]string

// newPhrase builds a phrase from parts whose alternatives are separated by commas. An empty alternative makes its
// part optional.
func newPhrase(parts ...string) phrase {
	result := make(phrase, len(parts))
	for i, part := range parts {
		for alternative := range strings.SplitSeq(part, ",") {
			words := strings.ReplaceAll(strings.TrimSpace(alternative), "'", "")
			result[i] = append(result[i], string(endWord([]byte(words))))
		}
	}
	return result
}

// refusalsByFirstWord lets Matches pass over most words with one lookup.
var refusalsByFirstWord = indexPhrases(refusals)

// indexPhrases groups phrases by their first word, so their first part must not be optional.
func indexPhrases(phrases []phrase) map[string][]phrase {
	index := map[string][]phrase{}
	for _, parts := range phrases {
		for _, opening := range parts[0] {
			word, _, _ := strings.Cut(opening, " ")
			index[word] = append(index[word], append(phrase{{opening}}, parts[1:]...))
		}
	}
	return index
}

// startsWithAny reports whether words start with one of the phrases.
func startsWithAny(words []byte, phrases []phrase) bool {
	for _, candidate := range phrases {
		if startsWith(words, candidate) {
			return true
		}
	}
	return false
}

// startsWith reports whether words start with one alternative of each part of a phrase.
func startsWith(words []byte, parts phrase) bool {
	if len(parts) == 0 {
		return true
	}
	for _, alternative := range parts[0] {
		size := len(alternative)
		if size > len(words) || size > 0 && words[0] != alternative[0] {
			continue
		}
		if string(words[:size]) == alternative && startsWith(words[size:], parts[1:]) {
			return true
		}
	}
	return false
}
