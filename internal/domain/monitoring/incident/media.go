package incident

import (
	"archive/zip"
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"mime"
	"slices"
	"strings"
	"unicode/utf8"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
)

// The type of an attachment is determined from its content. Two kinds are accepted: known
// formats, recognised by their magic bytes or as well-formed text, and files that the sender
// declares as application/octet-stream, which can only be downloaded. Files are refused if the
// declared format does not match the content, or if a browser or an operating system could run
// them, whatever their name.

// Opaque is the media type of files whose format is not checked.
const Opaque = "application/octet-stream"

// textual lists media types without magic bytes. Their content must be text.
var textual = []string{"text/plain", "text/csv", "text/markdown", "application/json", "application/x-ndjson", "message/rfc822"}

// magic lists formats that are recognised by their first bytes.
var magic = []struct {
	media string
	at    int
	bytes string
}{
	{"application/pdf", 0, "%PDF-"}, {"image/png", 0, "\x89PNG\r\n\x1a\n"}, {"image/jpeg", 0, "\xff\xd8\xff"}, {"image/gif", 0, "GIF87a"}, {"image/gif", 0, "GIF89a"},
	{"image/webp", 8, "WEBP"}, {"audio/wav", 8, "WAVE"}, {"audio/flac", 0, "fLaC"}, {"audio/ogg", 0, "OggS"}, {"audio/mpeg", 0, "ID3"},
	{"video/mp4", 4, "ftyp"}, {"video/webm", 0, "\x1aE\xdf\xa3"}, {"application/gzip", 0, "\x1f\x8b\x08"}, {"application/zstd", 0, "\x28\xb5\x2f\xfd"},
	{"application/zip", 0, "PK\x03\x04"}, {"application/zip", 0, "PK\x05\x06"}, {"application/vnd.tcpdump.pcap", 0, "\xd4\xc3\xb2\xa1"}, {"application/vnd.tcpdump.pcap", 0, "\xa1\xb2\xc3\xd4"},
}

// runs lists executable formats, which are always refused.
var runs = []struct{ what, bytes string }{
	{"a Windows program", "MZ"}, {"a Linux program", "\x7fELF"}, {"a macOS program", "\xfe\xed\xfa\xce"}, {"a macOS program", "\xfe\xed\xfa\xcf"},
	{"a macOS program", "\xcf\xfa\xed\xfe"}, {"a macOS program", "\xce\xfa\xed\xfe"}, {"a macOS program or a Java class", "\xca\xfe\xba\xbe"},
	{"a WebAssembly program", "\x00asm"}, {"a script", "#!"}, {"a Windows shortcut", "L\x00\x00\x00\x01\x14\x02\x00"}, {"a Windows installer or an old Office file", "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"},
	{"an Android program", "dex\n"},
}

// active lists beginnings of text that browsers run or render.
var active = []string{"<!doctype", "<html", "<head", "<body", "<script", "<svg", "<iframe", "<object", "<embed", "<?xml", "<xsl", "<math", "<style", "<link", "<meta", "<img", "<a ", "<form", "<table", "<div", "<h1", "<p>", "<br", "<title", "<font", "<b>", "<!--"}

// MediaTypes returns the accepted media types.
func MediaTypes() []string {
	out := append(slices.Clone(textual), Opaque)
	for _, m := range magic {
		out = slicesx.AppendUnique(out, m.media)
	}
	slices.Sort(out)
	return out
}

// Keeps reports whether files of a media type are accepted.
func Keeps(media string) bool { return slices.Contains(MediaTypes(), media) }

// Sniff determines the media type of content: one of MediaTypes, or Opaque for unknown formats.
// If the content is executable, running says as what; it must then be refused.
func Sniff(content []byte) (media, running string) {
	for _, r := range runs {
		if bytes.HasPrefix(content, []byte(r.bytes)) {
			return Opaque, r.what
		}
	}
	for _, m := range magic {
		if len(content) >= m.at+len(m.bytes) && string(content[m.at:m.at+len(m.bytes)]) == m.bytes {
			switch {
			case m.at == 8 && !bytes.HasPrefix(content, []byte("RIFF")):
				continue
			case m.media == "application/zip":
				return zipped(content)
			}
			return m.media, ""
		}
	}
	if markup(content) {
		return Opaque, "HTML, SVG or XML"
	}
	if plain(content) {
		if jsontext.Value(content).IsValid() {
			return "application/json", ""
		}
		return "text/plain", ""
	}
	return Opaque, ""
}

// Media returns the media type under which an attachment is stored, or an error if it is
// refused. claimed is the type that the sender declares; "" to detect it.
func Media(claimed string, content []byte) (string, error) {
	is, running := Sniff(content)
	if running != "" {
		return "", wrong("content", "The file cannot be attached, because it is "+running+", which could be unsafe to open. Store it elsewhere in an encrypted archive, and add a note with its SHA-256 hash.", MediaTypes()...)
	}
	if claimed == "" {
		return is, nil
	}
	name, _, err := mime.ParseMediaType(claimed)
	if err != nil {
		return "", wrong("content_type", words.QuoteInput(claimed)+" is not a valid media type.", MediaTypes()...).WithValue(claimed)
	}
	switch {
	case name == Opaque:
		return Opaque, nil // the sender declares no format
	case !Keeps(name):
		return "", wrong("content_type", "Attachments cannot have the media type "+words.QuoteInput(name)+". This file's content looks like "+is+".", MediaTypes()...).WithValue(name)
	case name == is:
		return is, nil
	case slices.Contains(textual, name):
		if ok := name == "application/json" && is == "application/json" ||
			name == "application/x-ndjson" && (is == "application/json" || is == "text/plain") && ndjson(content) ||
			name != "application/json" && name != "application/x-ndjson" && (is == "text/plain" || is == "application/json"); ok {
			return name, nil
		}
	}
	return "", wrong("content_type", fmt.Sprintf("The attachment was declared as %s, but its content is %s. Correct the media type, or omit it.", name, is), is)
}

// plain reports whether content is text: UTF-8 without control characters other than line
// breaks and similar.
func plain(content []byte) bool {
	if !utf8.Valid(content) {
		return false
	}
	for _, c := range content {
		if c < ' ' && c != '\n' && c != '\r' && c != '\t' && c != '\f' || c == 0x7f {
			return false
		}
	}
	return true
}

// markupWindow is how many bytes browsers check for markup, and so do we.
const markupWindow = 4096

// markup reports whether a browser might treat content as HTML, SVG or XML: it begins with a
// known tag, after blanks, or has a script or an SVG within the window.
func markup(content []byte) bool {
	b, _ := io.ReadAll(io.LimitReader(textfile.NewLenientReader(bytes.NewReader(content)), 1<<20)) // Reading from memory cannot fail.
	b = bytes.TrimLeft(b, " \t\r\n\f\x00\v")
	b = bytes.ToLower(b[:min(len(b), markupWindow)])
	for _, a := range active {
		if bytes.HasPrefix(b, []byte(a)) {
			return true
		}
	}
	return bytes.Contains(b, []byte("<svg")) && bytes.HasPrefix(b, []byte("<"))
}

// ndjson reports whether every line is a JSON value.
func ndjson(content []byte) bool {
	for l := range bytes.Lines(content) {
		if l = bytes.TrimSpace(l); len(l) > 0 && !jsontext.Value(l).IsValid() {
			return false
		}
	}
	return true
}

// zipped distinguishes archives: some programs are archives, and Office files may have macros.
func zipped(content []byte) (media, running string) {
	r, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return Opaque, "a damaged ZIP archive"
	}
	const most = 10_000
	if len(r.File) > most {
		return Opaque, "a ZIP archive of more than 10,000 files"
	}
	for _, f := range r.File {
		name := strings.ToLower(f.Name)
		switch {
		case name == "androidmanifest.xml", name == "meta-inf/manifest.mf":
			return Opaque, "a Java or Android program"
		case strings.HasSuffix(name, "vbaproject.bin"):
			return Opaque, "an Office file with macros"
		}
	}
	return "application/zip", ""
}

// ReadAttachment reads up to MaxAttachment bytes. It fails if there are more.
func ReadAttachment(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxAttachment+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxAttachment {
		return nil, wrong("content", fmt.Sprintf("The attachment exceeds the limit of %d bytes. Compress or split the file.", MaxAttachment))
	}
	if len(data) == 0 {
		return nil, wrong("content", "The file cannot be attached, because it is empty.")
	}
	return data, nil
}
