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
// short enough, and else the usual ones.
func (s *Set) Spellings(user string, tries int) (out []string) {
	if dimensions[s.dimension] != "users" {
		return nil
	}
	folded := correction.FoldUser(user)
	n := newCases(folded)
	n.try = func() bool {
		if text := string(n.name); s.Has(text) && correction.FoldUser(text) == folded && !slices.Contains(out, text) {
			out = append(out, text)
		}
		tries--
		return tries > 0
	}
	if len(n.letters) < bits.Len(uint(tries)) {
		n.every(n.letters)
	} else {
		n.usual()
	}
	return out
}

// cases writes a name in upper and lower case. Each of its methods leaves name as it found it, and
// returns false once try has.
type cases struct {
	name    []rune
	letters []int   // positions of those that have an upper case
	words   [][]int // the same, by word
	try     func() (more bool)
}

func newCases(lower string) *cases {
	n := &cases{name: []rune(lower)}
	for i, r := range n.name {
		if unicode.ToUpper(r) == r {
			continue
		}
		if len(n.letters) == 0 || n.letters[len(n.letters)-1] != i-1 {
			n.words = append(n.words, nil)
		}
		n.letters, n.words[len(n.words)-1] = append(n.letters, i), append(n.words[len(n.words)-1], i)
	}
	return n
}

// upper calls then while the letters at some positions are in upper case.
func (n *cases) upper(positions []int, then func() bool) bool {
	if len(positions) == 0 {
		return then()
	}
	i, was := positions[0], n.name[positions[0]]
	n.name[i] = unicode.ToUpper(was)
	more := n.upper(positions[1:], then)
	n.name[i] = was
	return more
}

// every tries each mix of cases of the letters.
func (n *cases) every(letters []int) bool {
	if len(letters) == 0 {
		return n.try()
	}
	rest := func() bool { return n.every(letters[1:]) }
	return rest() && n.upper(letters[:1], rest)
}

// usual tries each word in lower case, capitalised and in upper case, and then with up to three
// capitals inside words, as in McDonald.
func (n *cases) usual() bool {
	var first, inner []int
	for _, w := range n.words {
		first, inner = append(first, w[0]), append(inner, w[1:]...)
	}
	more := n.upper(n.letters, n.try) && n.upper(first, n.try) && n.eachWord(n.words, true, n.try)
	for count := 1; count <= 3; count++ {
		more = more && n.eachWord(n.words, false, func() bool { return n.some(inner, count) })
	}
	return more
}

// eachWord calls then for each mix of words in lower case and capitalised; with whole, also in upper case.
func (n *cases) eachWord(words [][]int, whole bool, then func() bool) bool {
	if len(words) == 0 {
		return then()
	}
	rest := func() bool { return n.eachWord(words[1:], whole, then) }
	return rest() && n.upper(words[0][:1], rest) && (!whole || n.upper(words[0], rest))
}

// some tries each choice of count letters in upper case.
func (n *cases) some(letters []int, count int) bool {
	if count == 0 {
		return n.try()
	}
	for i := range letters {
		if !n.upper(letters[i:i+1], func() bool { return n.some(letters[i+1:], count-1) }) {
			return false
		}
	}
	return true
}
