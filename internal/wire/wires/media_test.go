package wires

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"image"
	"image/gif"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"strings"
	"testing"

	"andon/internal/wire"
)

// noise returns a picture that hardly compresses, so that its file is large.
func noise(width, height int) image.Image {
	m := image.NewGray(image.Rect(0, 0, width, height))
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range m.Pix {
		m.Pix[i] = byte(rng.Uint32())
	}
	return m
}

func encoded(t *testing.T, encode func(*bytes.Buffer) error) string {
	t.Helper()
	var b bytes.Buffer
	if err := encode(&b); err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(b.Bytes())
}

// Pictures, sound and documents are estimated by their providers' rates and not by the length
// of their Base64; texts are estimated by their length, wherever they are.
func TestInputTokensOfMedia(t *testing.T) {
	m := noise(1000, 750)
	asPNG := encoded(t, func(b *bytes.Buffer) error { return png.Encode(b, m) })
	asJPEG := encoded(t, func(b *bytes.Buffer) error { return jpeg.Encode(b, m, nil) })
	asGIF := encoded(t, func(b *bytes.Buffer) error { return gif.Encode(b, m, nil) })
	wav := make([]byte, 44+320_000) // ten seconds
	copy(wav, "RIFF....WAVEfmt ")
	binary.LittleEndian.PutUint32(wav[28:], 32_000)
	var pdf strings.Builder
	pdf.WriteString("%PDF-1.7\n<</Type /Pages /Count 3>>")
	for range 3 {
		pdf.WriteString("<</Type /Page>>" + strings.Repeat("\x00\x9f", 10_000))
	}
	text := strings.Repeat("some words of a text. ", 1000)
	b64 := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	openai := func(part string) string { return `{"model":"m","messages":[{"role":"user","content":[` + part + `]}]}` }
	gemini := func(part string) string { return `{"contents":[{"parts":[` + part + `]}]}` }
	for _, c := range []struct {
		name, target, body string
		least, most        int64
	}{
		{"PNG", "/v1/messages", openai(`{"type":"image","source":{"type":"base64","media_type":"image/png","data":"` + asPNG + `"}}`), 1000, 1100},
		{"JPEG", "/v1/messages", openai(`{"type":"image","source":{"type":"base64","media_type":"image/jpeg","data":"` + asJPEG + `"}}`), 1000, 1100},
		{"GIF in a tool's result", "/v1/messages", openai(`{"type":"tool_result","tool_use_id":"t","content":[{"type":"image","source":{"data":"` + asGIF + `","type":"base64"}}]}`), 1000, 1100},
		{"PNG", "/v1/chat/completions", openai(`{"type":"image_url","image_url":{"url":"data:image/png;base64,` + asPNG + `"}}`), 765, 850},
		{"a picture of low detail", "/v1/chat/completions", openai(`{"type":"image_url","image_url":{"url":"data:image/png;base64,` + asPNG + `","detail":"low"}}`), 85, 150},
		{"a picture elsewhere", "/v1/chat/completions", openai(`{"type":"image_url","image_url":{"url":"https://example.com/a.png"}}`), 765, 1600},
		{"PNG", "/v1/responses", `{"model":"m","input":[{"role":"user","content":[{"type":"input_image","image_url":"data:image/png;base64,` + asPNG + `"}]}]}`, 765, 850},
		{"a screenshot", "/v1/responses", `{"model":"m","input":[{"type":"computer_call_output","call_id":"c","output":{"type":"computer_screenshot","image_url":"data:image/png;base64,` + asPNG + `"}}]}`, 765, 850},
		{"a picture that was made", "/v1/responses", `{"model":"m","input":[{"type":"image_generation_call","id":"c","result":"` + asPNG + `"}]}`, 765, 850},
		{"PNG", "/v1beta/models/m:generateContent", gemini(`{"inlineData":{"mimeType":"image/png","data":"` + asPNG + `"}}`), 1000, 1650},
		{"sound", "/v1/chat/completions", openai(`{"type":"input_audio","input_audio":{"format":"wav","data":"` + b64(string(wav)) + `"}}`), 100, 170},
		{"sound", "/v1beta/models/m:generateContent", gemini(`{"inline_data":{"mime_type":"audio/wav","data":"` + b64(string(wav)) + `"}}`), 320, 400},
		{"three pages", "/v1/messages", openai(`{"type":"document","source":{"type":"base64","media_type":"application/pdf","data":"` + b64(pdf.String()) + `"}}`), 9000, 9100},
		{"three pages", "/v1/responses", `{"model":"m","input":[{"role":"user","content":[{"type":"input_file","filename":"a.pdf","file_data":"data:application/pdf;base64,` + b64(pdf.String()) + `"}]}]}`, 4500, 4600},
		{"three pages", "/v1beta/models/m:generateContent", gemini(`{"inlineData":{"mimeType":"application/pdf","data":"` + b64(pdf.String()) + `"}}`), 1680, 1750},
		{"text", "/v1/chat/completions", openai(`{"type":"text","text":"` + text + `"}`), 5500, 5600},
		{"text that calls itself a picture", "/v1/chat/completions", openai(`{"type":"text","text":"data:image/png;base64,` + text + `"}`), 5500, 5600},
		{"a text file", "/v1/messages", openai(`{"type":"document","source":{"type":"text","media_type":"text/plain","data":"` + text + `"}}`), 5500, 5600},
		{"a text file in Base64", "/v1beta/models/m:generateContent", gemini(`{"inlineData":{"mimeType":"text/plain","data":"` + b64(text) + `"}}`), 5500, 5600},
	} {
		w, rt := target(t, c.target)
		var e wire.Envelope
		if err := w.Read(rt, []byte(c.body), &e); err != nil {
			t.Fatalf("%s at %s: %v", c.name, c.target, err)
		}
		if got := e.InputTokens(len(c.body)); got < c.least || got > c.most {
			t.Errorf("%s at %s: %d tokens, want %d to %d", c.name, c.target, got, c.least, c.most)
		}
	}
	form := "--b\r\nContent-Disposition: form-data; name=\"model\"\r\n\r\nwhisper\r\n--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.wav\"\r\n\r\n" + string(wav) + "\r\n--b--\r\n"
	_, rt := target(t, "/v1/audio/transcriptions")
	var e wire.Envelope
	if err := wire.ReadForm(rt, "multipart/form-data; boundary=b", []byte(form), &e); err != nil {
		t.Fatal(err)
	}
	if got := e.InputTokens(len(form)); got < 100 || got > 200 {
		t.Errorf("ten seconds to transcribe: %d tokens", got)
	}
}

// Whatever a medium contains, its estimate is neither negative nor 0.
func FuzzMedia(f *testing.F) {
	f.Add([]byte("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJ"), "image/png")
	f.Add([]byte("/9j/4AAQSkZJRgABAQAAAQABAAD/"), "image/jpeg")
	f.Add([]byte("JVBERi0xLjcK"), "application/pdf")
	f.Fuzz(func(t *testing.T, data []byte, mime string) {
		if !bytes.ContainsFunc(data, func(r rune) bool { return r == '"' || r == '\\' || r < ' ' || r > '~' }) && len(data) > 0 {
			body := fmt.Appendf(nil, `{"contents":[{"parts":[{"inlineData":{"mimeType":%q,"data":"%s"}}]}]}`, strings.ToValidUTF8(mime, ""), data)
			w, rt := target(t, "/v1beta/models/m:generateContent")
			var e wire.Envelope
			if w.Read(rt, body, &e) == nil {
				if n := e.InputTokens(len(body)); n < 10 || n > 1<<40 {
					t.Errorf("%d tokens for %s", n, body)
				}
			}
		}
	})
}
