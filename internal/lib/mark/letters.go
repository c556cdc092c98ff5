package mark

import (
	"slices"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// lookAlikes lists, for a Latin letter, the digits and the letters of other scripts that are
// written for it. Capitals are in lower case.
var lookAlikes = map[byte]string{
	'a': "4аαɑ", 'b': "8вβь", 'c': "сϲ", 'd': "ԁ", 'e': "3еε", 'g': "9ɡ", 'h': "нһ", 'i': "1lіιıӏ", 'j': "јϳ", 'k': "кκ", 'm': "м", 'n': "η",
	'o': "0оοօ", 'p': "рρ", 'q': "ԛ", 's': "5ѕ", 't': "7тτ", 'u': "υս", 'v': "νѵ", 'w': "ԝω", 'x': "хχ", 'y': "уγү", 'z': "ζ",
}

var latin = sync.OnceValue(func() map[rune]byte {
	out := map[rune]byte{}
	for letter, others := range lookAlikes {
		for _, r := range others {
			out[r] = letter
		}
	}
	return out
})

// letterOf returns the byte that stands for a character; 0 if it is neither letter nor digit.
func letterOf(r rune) byte {
	var b [utf8.UTFMax]byte
	if d := norm.NFKD.Properties(utf8.AppendRune(b[:0], r)).Decomposition(); d != nil {
		r, _ = utf8.DecodeRune(d) // without accent, width or style
	}
	if !unicode.IsLetter(r) && !unicode.IsDigit(r) || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r) {
		return 0
	}
	r = unicode.ToLower(r)
	if c, ok := latin()[r]; ok {
		return c
	}
	if r < utf8.RuneSelf {
		return byte(r)
	}
	return 0x80 | byte(r)
}

// letters is letterOf for the characters up to U+FFFF.
var letters = sync.OnceValue(func() *[1 << 16]byte {
	var t [1 << 16]byte
	for r := range rune(len(t)) {
		if !ideograph(r) && !syllable(r) {
			t[r] = letterOf(r)
		}
	}
	return &t
})

func ideograph(r rune) bool {
	return 0x3400 <= r && r <= 0x9fff || 0x20000 <= r && r <= 0x3ffff
}

func syllable(r rune) bool { return 0xac00 <= r && r <= 0xd7a3 }

// appendLetters appends the letters and digits of a text, one byte each. A Korean syllable gets
// two and an ideograph three, so that a run holds about as much in every script.
func appendLetters(dst, text []byte) []byte {
	table, n := letters(), len(dst)
	dst = slices.Grow(dst, len(text))[:n+len(text)] // no character gets more bytes than it has
	for i := 0; i < len(text); {
		c := table[text[i]]
		if text[i] < utf8.RuneSelf {
			i++
		} else {
			r, size := utf8.DecodeRune(text[i:])
			i += size
			switch c = 0x80 | byte(r); {
			case ideograph(r):
				dst[n], dst[n+1] = 0x80|byte(r>>14), 0x80|byte(r>>7)
				n += 2
			case syllable(r):
				dst[n] = 0x80 | byte(r>>7)
				n++
			case int(r) < len(table):
				c = table[r]
			default:
				c = letterOf(r)
			}
		}
		dst[n] = c
		n += (int(c) + 255) >> 8 // 1 unless c is 0; a branch here is mispredicted at every word
	}
	return dst[:n]
}
