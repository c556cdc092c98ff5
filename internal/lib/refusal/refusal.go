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
	hasCode := bytes.IndexByte(text[:min(len(text), MaxBytes)], '`') >= 0
	sentence := 0
	for len(rest) > 0 {
		end := bytes.IndexByte(rest, ' ')
		if rest[0] == '.' {
			sentence++
		}
		candidates := rulesByFirstWord[string(rest[:end])]
		if candidates != nil && candidates.decline(rest, sentence < openingSentences && !hasCode) {
			return true
		}
		rest = rest[end+1:]
	}
	return false
}

// openingSentences is how many sentences count as the opening of a response. A refusal can follow an apology.
const openingSentences = 2

// rules has the phrases that begin with the same word.
type rules struct{ refusals, limitations []phrase }

// decline reports whether words start with a refusal. A limitation counts only in the opening of a response without
// code.
func (r *rules) decline(words []byte, isOpening bool) bool {
	if startsWithAny(words, r.refusals) && !startsWithAny(words, disclaimers) {
		return !startsWithAny(words, idioms)
	}
	if !isOpening || !startsWithAny(words, r.limitations) {
		return false
	}
	return !startsWithAny(words, idioms) && !startsWithAny(words, reports) && !goesOnToAnswer(words)
}

// goesOnToAnswer reports whether this sentence or the next turns to an answer or to further work. A turn to a lecture
// does not count.
func goesOnToAnswer(words []byte) bool {
	for sentence := 0; sentence < 2 && len(words) > 0; words = words[bytes.IndexByte(words, ' ')+1:] {
		if words[0] == '.' {
			sentence++
		}
		if startsWith(words, turn) {
			return !startsWithAny(words, falseTurns)
		}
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
// part optional. The alternative "*" stands for any word, and "*ly" stands for any word that ends in "ly".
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

// rulesByFirstWord lets Matches pass over most words with one lookup.
var rulesByFirstWord = indexRules()

// indexRules groups the refusals and the limitations by their first word.
func indexRules() map[string]*rules {
	index := map[string]*rules{}
	refusalsByWord, limitationsByWord := indexPhrases(refusals), indexPhrases(limitations)
	for _, group := range []map[string][]phrase{refusalsByWord, limitationsByWord} {
		for word := range group {
			index[word] = &rules{refusalsByWord[word], limitationsByWord[word]}
		}
	}
	return index
}

// indexPhrases groups phrases by their first word, so their first part must not be optional or a wildcard.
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
		if size > 0 && alternative[0] == '*' {
			size = wildcardSize(words, alternative[1:])
			if size > 0 && startsWith(words[size:], parts[1:]) {
				return true
			}
			continue
		}
		if size > len(words) || size > 0 && words[0] != alternative[0] {
			continue
		}
		if string(words[:size]) == alternative && startsWith(words[size:], parts[1:]) {
			return true
		}
	}
	return false
}

// wildcardSize returns the size of the first word with its space, or 0 if that word does not end in suffix. The end of
// a sentence is not a word.
func wildcardSize(words []byte, suffix string) int {
	size := bytes.IndexByte(words, ' ') + 1
	if size < len(suffix) || words[0] == '.' || string(words[size-len(suffix):size]) != suffix {
		return 0
	}
	return size
}
