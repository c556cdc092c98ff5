package wire

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"strings"

	"andon/internal/wire/scan"
)

// Medium is a kind of input other than text.
type Medium uint8

// The media.
const (
	Picture Medium = iota + 1
	Sound
	Film
	Document
)

// Rates say how many tokens a provider counts for media, according to its documentation.
type Rates struct {
	Picture func(width, height int) int64 // 0 by 0: unknown size
	Page    int64                         // per page of a document that is not plain text
	Second  int64                         // per second of sound
	Frame   int64                         // per second of video
}

// Assumptions for media that do not state their pages or length. They are low, so that the
// estimate of tokens is too high rather than too low.
const (
	bytesPerPage   = 50 << 10
	bytesPerSecond = 4 << 10 // of compressed sound
	filmPerSecond  = 64 << 10
	elsewhere      = 10      // pages or seconds of media that are given by a URL or an id
	mostPages      = 1000    // the largest number that a provider accepts
	looked         = 1 << 18 // bytes of a document that are searched for pages
	bytesPerToken  = 4       // of text
)

// Given is a medium in a request: inline, by a URL or by an id.
type Given struct {
	Data []byte // content of the longest string, as it is in the body
	Note string // its detail or format, if given
}

// Read reads the value of a member that may contain a medium: a string, or an object with
// strings, of which it uses the longest.
func (g *Given) Read(name []byte, s *scan.Scanner) {
	switch s.Kind() {
	case '"':
		g.text(name, s)
	case '{':
		s.Object()
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			if s.Kind() == '"' {
				g.text(name, s)
			} else {
				s.Skip()
			}
		}
	default:
		s.Skip()
	}
}

func (g *Given) text(name []byte, s *scan.Scanner) {
	if n := string(name); n == "detail" || n == "format" {
		g.Note, _, _ = s.Text()
		return
	}
	if at := s.Skip(); at.End-at.Start-2 > len(g.Data) {
		g.Data = s.Bytes(Region{Start: at.Start + 1, End: at.End - 1})
	}
}

// Bring records a medium, so that its tokens are not estimated by its length as text. A medium
// of 0 is unknown, and is treated as text.
func (e *Envelope) Bring(m Medium, g *Given, rates *Rates) {
	data := g.Data
	if len(data) == 0 || m == 0 {
		return
	}
	inline := len(data) > 512 // too long for an id, and for most URLs
	if len(data) > 5 && strings.EqualFold(string(data[:5]), "data:") {
		if _, rest, ok := bytes.Cut(data, []byte{','}); ok {
			inline, data = true, rest
		}
	}
	if !inline {
		data = nil
	}
	e.inline += len(data)
	e.media = Sum(e.media, rates.of(m, coded{data, false}, g.Note))
}

// BringFile is Bring for a file in a form, whose bytes are not encoded. A medium of 0 costs no
// tokens: the provider only stores the file.
func (e *Envelope) BringFile(m Medium, data []byte, rates *Rates) {
	e.inline += len(data)
	if m != 0 {
		e.media = Sum(e.media, rates.of(m, coded{data, true}, ""))
	}
}

// InputTokens estimates the input tokens of the body of n bytes that was read into e: text by
// its length, and media by their provider's rates.
func (e *Envelope) InputTokens(n int) int64 {
	return Sum(int64(max(0, n-e.inline))/bytesPerToken+1, e.media)
}

// of estimates the tokens of one medium.
func (r *Rates) of(m Medium, data coded, note string) int64 {
	size := data.size()
	switch m {
	case Picture:
		if note == "low" { // OpenAI's detail level for images
			return r.Picture(1, 1)
		}
		return r.Picture(data.picture())
	case Sound:
		if size == 0 {
			return elsewhere * r.Second
		}
		return (size/data.second(note) + 1) * r.Second
	case Film:
		if size == 0 {
			return elsewhere * r.Frame
		}
		return (size/filmPerSecond + 1) * r.Frame
	}
	if size == 0 {
		return elsewhere * r.Page
	}
	if data.text() {
		return size/bytesPerToken + 1
	}
	return data.pages() * r.Page
}

// coded is data in Base64 or, if plain is true, unencoded.
type coded struct {
	b     []byte
	plain bool
}

func (d coded) size() int64 {
	if d.plain {
		return int64(len(d.b))
	}
	return int64(len(d.b)) / 4 * 3
}

// read copies the decoded data from an offset into dst and returns the number of bytes. For
// Base64 with escapes or line breaks the result is wrong, and then matches no format.
func (d coded) read(at int, dst []byte) int {
	if d.plain {
		return copy(dst, d.b[min(at, len(d.b)):])
	}
	from := at / 3 * 4
	if from >= len(d.b) {
		return 0
	}
	var group [96]byte
	n := min(len(group)/3*4, (len(d.b)-from)/4*4, (at%3+len(dst)+2)/3*4)
	n, _ = base64.StdEncoding.Decode(group[:], d.b[from:from+n])
	return copy(dst, group[min(at%3, n):n])
}

// picture returns the size of a PNG, GIF, JPEG or WebP; 0 by 0 for other formats.
func (d coded) picture() (width, height int) {
	var h [32]byte
	n := d.read(0, h[:])
	be, le := binary.BigEndian, binary.LittleEndian
	switch {
	case n < 24:
	case bytes.HasPrefix(h[:], []byte("\x89PNG\r\n\x1a\n")):
		return int(be.Uint32(h[16:]) & 0xffffff), int(be.Uint32(h[20:]) & 0xffffff)
	case bytes.HasPrefix(h[:], []byte("GIF8")):
		return int(le.Uint16(h[6:])), int(le.Uint16(h[8:]))
	case n >= 30 && string(h[8:15]) == "WEBPVP8":
		switch h[15] {
		case 'X':
			return 1 + int(le.Uint32(h[24:])&0xffffff), 1 + int(le.Uint32(h[26:])>>8)
		case 'L':
			v := le.Uint32(h[21:])
			return 1 + int(v&0x3fff), 1 + int(v>>14&0x3fff)
		case ' ':
			return int(le.Uint16(h[26:]) & 0x3fff), int(le.Uint16(h[28:]) & 0x3fff)
		}
	case h[0] == 0xff && h[1] == 0xd8:
		for at, parts := 2, 0; parts < 256; parts++ {
			if d.read(at, h[:9]) < 9 || h[0] != 0xff {
				break
			}
			if m := h[1]; m >= 0xc0 && m <= 0xcf && m != 0xc4 && m != 0xc8 && m != 0xcc {
				return int(be.Uint16(h[7:])), int(be.Uint16(h[5:]))
			}
			at += 2 + int(be.Uint16(h[2:]))
		}
	}
	return 0, 0
}

// second returns the bytes per second of sound. A WAV file contains that number.
func (d coded) second(format string) int64 {
	var h [32]byte
	if d.read(0, h[:]) == len(h) && string(h[:4]) == "RIFF" && string(h[8:16]) == "WAVEfmt " {
		return max(int64(binary.LittleEndian.Uint32(h[28:])), bytesPerSecond)
	}
	if format == "pcm16" {
		return 48_000
	}
	return bytesPerSecond
}

// text reports whether a document is plain text, judged by its first bytes.
func (d coded) text() bool {
	var h [64]byte
	b := h[:d.read(0, h[:])]
	return !bytes.HasPrefix(b, []byte("%PDF")) && bytes.IndexByte(b, 0) < 0 && beginsText(b)
}

// pages estimates the number of pages: by counting them at the beginning of a PDF, otherwise
// by the size.
func (d coded) pages() int64 {
	var b [90]byte
	size, found := d.size(), int64(0)
	end := int(min(size, looked))
	page := []byte("/Page")
	shared := len(page) + 1 // overlap of consecutive parts
	for at := 0; at < end; at += len(b) - shared {
		part := b[:d.read(at, b[:])]
		for {
			i := bytes.Index(part, page)
			if i < 0 || len(part)-i <= shared {
				break
			}
			if part = part[i+len(page):]; part[0]|0x20-'a' > 25 { // not /Pages or /PageMode
				found++
			}
		}
	}
	if found == 0 {
		return min(size/bytesPerPage+1, mostPages)
	}
	return min(max(found*size/int64(end), size/(8*bytesPerPage)), mostPages)
}
