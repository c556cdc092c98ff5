package list

import (
	"math/bits"
	"slices"
	"strings"
	"unicode"

	"andon/correction"
)

// Similar returns the entries that differ from a value by one typing mistake: a character that is
// missing, extra or wrong, two that are swapped, or the case of all. Like Spellings, it tries them.
func (s *Set) Similar(value string) (out []string) {
	if s.dimension == ips {
		return nil
	}
	try := func(text string) {
		if on, _ := s.Lists(text); on && text != value && !slices.Contains(out, text) { // an invalid text is on no list
			out = append(out, text)
		}
	}
	try(strings.ToLower(value))
	chars := []rune(value)
	for i := range len(chars) + 1 {
		before, from, after := string(chars[:i]), string(chars[i:]), string(chars[min(i+1, len(chars)):])
		try(before + after)
		for _, r := range "abcdefghijklmnopqrstuvwxyz0123456789-_.@~" {
			try(before + string(r) + from)
			try(before + string(r) + after)
		}
		if i+1 < len(chars) {
			try(before + string(chars[i+1]) + string(chars[i]) + string(chars[i+2:]))
		}
	}
	return out
}

// Spellings returns the entries of a list of users that differ from a user only in case. A set has
// only hashes, so they are found by trying, about tries times: every mix of cases if the name is
// short enough, and else each word in lower case, in upper case and capitalised.
func (s *Set) Spellings(user string, tries int) (out []string) {
	if dimensions[s.dimension] != "users" {
		return nil
	}
	folded := correction.FoldUser(user)
	lower := []rune(folded)
	var letters []int // positions of those that have an upper case
	var words [][]int
	for i, r := range lower {
		if unicode.ToUpper(r) == r {
			continue
		}
		if len(letters) == 0 || letters[len(letters)-1] != i-1 {
			words = append(words, nil)
		}
		letters, words[len(words)-1] = append(letters, i), append(words[len(words)-1], i)
	}
	name := slices.Clone(lower)
	upper := func(positions []int) {
		for _, i := range positions {
			name[i] = unicode.ToUpper(lower[i])
		}
	}
	try := func() {
		if text := string(name); s.Has(text) && correction.FoldUser(text) == folded && !slices.Contains(out, text) {
			out = append(out, text)
		}
		copy(name, lower)
	}
	if len(letters) < bits.Len(uint(tries)) {
		for mix := range 1 << len(letters) {
			for n := range letters {
				upper(letters[n : n+mix>>n&1])
			}
			try()
		}
		return out
	}
	upper(letters)
	try()
	for _, w := range words {
		upper(w[:1])
	}
	try()
	for mix := range tries { // a digit of base 3 for each word
		for _, w := range words {
			upper(w[:[]int{0, 1, len(w)}[mix%3]])
			mix /= 3
		}
		if mix > 0 {
			break
		}
		try()
	}
	return out
}
