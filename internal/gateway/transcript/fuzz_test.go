package transcript

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"andon/internal/lib/sensitive"
	"andon/internal/wire/scan"
	"andon/internal/wire/step"
	"andon/order"
)

// A damaged file yields only frames that were written, in their order, and the damage is reported.
func FuzzSegmentFile(f *testing.F) {
	store := newRig(f).Store
	written := []string{"first frame", "second frame", "third frame"}
	aead, file := store.beginFile(&header{Session: "run-17"})
	for _, content := range written {
		file = appendFrame(file, aead, int64(len(file)), []byte(content))
	}
	f.Add(uint16(0), []byte{})
	f.Add(uint16(keyEnd), []byte{1})
	f.Add(uint16(len(file)-31), []byte{1, 0, 0, 0x80})
	f.Fuzz(func(t *testing.T, offset uint16, flipped []byte) {
		damaged := slices.Clone(file)
		for i, bits := range flipped {
			damaged[(int(offset)+i)%len(damaged)] ^= bits
		}
		frames, h, err := store.readHeader(bytes.NewReader(damaged), int64(len(damaged)))
		if err == nil && h.Session != "run-17" {
			t.Fatalf("read the header %+v", h)
		}
		isReported := err != nil
		for unread := written; frames != nil; {
			content, err := frames.next()
			if err == io.EOF {
				break
			}
			if err != nil {
				isReported = true
				continue
			}
			at := slices.Index(unread, string(content))
			if at < 0 {
				t.Fatalf("read the frame %q", content)
			}
			unread = unread[at+1:]
		}
		if isDamaged := !bytes.Equal(damaged, file); isReported != isDamaged {
			t.Fatalf("damaged: %v, reported: %v", isDamaged, isReported)
		}
	})
}

// A message is read as it was stored, although the texts of its steps are cut out of its JSON.
func FuzzStoredMessage(f *testing.F) {
	long := strings.Repeat("a \"long\" line\n", 10)
	f.Add(`{"content":`+quote(long)+`}`, long, "short")
	f.Add(`{"input":`+ask(long)+`}`, ask(long), long)
	f.Fuzz(func(t *testing.T, value, first, second string) {
		stored := &Message{Steps: []step.Step{{Kind: step.Text, Text: first}, {Kind: step.ToolCall, Text: second}}, value: value}
		var b batch
		b.putMessage(1, stored)
		var frame unpacked
		err := frame.unpack(appendCompressed(nil, newCompressor(), &b), true)
		read := map[int]*Message{}
		isComplete := (&Store{}).newReading(Session{}).readFrame(&segment{}, frame, read)
		if err != nil || !isComplete || !reflect.DeepEqual(read[1], stored) {
			t.Fatalf("stored %+v, and read %+v: %v", stored, read[1], err)
		}
	})
}

// The pieces of a body are its members, whatever the segment remembers of an earlier body.
func FuzzSplitBody(f *testing.F) {
	long := strings.Repeat("same ", 30)
	f.Add(ask(long), ask(long, "yes", long))
	f.Add(ask(long+"a"), ask(long+"b"))
	f.Add(`{"input":"a"}`, ` { "\u0069nput" : [ 1 , [] ] , "n" : 1e3 } `)
	f.Fuzz(func(t *testing.T, earlier, body string) {
		var members map[string]json.RawMessage
		mayBeTooDeep := strings.Count(body, "[")+strings.Count(body, "{") > scan.MaxDepth
		if mayBeTooDeep || !jsontext.Value(body).IsValid() || json.Unmarshal([]byte(body), &members) != nil || members == nil {
			return
		}
		var want []string
		for _, name := range slices.Sorted(maps.Keys(members)) {
			values := []json.RawMessage{members[name]}
			if isConversation(name) && members[name][0] == '[' {
				values = nil
				json.Unmarshal(members[name], &values)
			}
			for _, value := range values {
				want = append(want, name+"="+string(value))
			}
		}
		s := newWriter(nil, 0).splitter
		seen := map[position]sighting{}
		s.split([]byte(earlier), seen)
		pieces, ok := s.split([]byte(body), seen)
		var got []string
		for _, p := range pieces {
			var name string
			json.Unmarshal([]byte(`"`+string(p.member)+`"`), &name)
			got = append(got, name+"="+string(p.value))
		}
		slices.Sort(got)
		slices.Sort(want)
		if !ok || !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}

// Joining the events of a stream does not change its steps.
func FuzzJoinDeltas(f *testing.F) {
	forms := []string{
		`{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":%s}}`,
		`{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":%s}  }`,
		`{"type":"content_block_delta","index":1,"delta":{"type":"thinking_delta","thinking":%s}}`,
		`{"type":"content_block_delta","index":2,"delta":{"type":"input_json_delta","partial_json":%s}}`,
		`{"choices":[{"delta":{"content":%s},"index":0}]}`,
		`{"choices":[{"delta":{"content":%s},"index":1}]}`,
	}
	f.Add([]byte{0, 1, 2, 2, 3, 3}, `a|b\|"c"|d|{"n":|1}`)
	f.Add([]byte{4, 4, 5, 4}, "é| }|_call|\n")
	f.Fuzz(func(t *testing.T, choices []byte, texts string) {
		if len(texts) > 200 {
			return // A long text can be taken for media, which is only recognized within one event.
		}
		var joined, plain step.Response
		joiner := deltaJoiner{reader: &joined}
		start := []byte(`{"type":"content_block_start","index":2,"content_block":{"type":"tool_use","id":"a","name":"Bash","input":{}}}`)
		joiner.add(start)
		plain.Add(start)
		for i, text := range strings.SplitN(texts, "|", len(choices)) {
			event := fmt.Appendf(nil, forms[int(choices[i])%len(forms)], quote(text))
			joiner.add(event)
			plain.Add(event)
		}
		joiner.flush()
		if got, want := joined.Steps(), plain.Steps(); !slices.Equal(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	})
}

// Redacted JSON stays valid, and no text around a secret keeps it in the record.
func FuzzRedact(f *testing.F) {
	secret := sensitive.MakeExample(sensitive.Secrets)
	f.Add(`{"password":"kV9#mQ2$xL7pR4wZ","arguments":"{\"a\":\"\\n\"}"}`, "after")
	f.Add("-----BEGIN PRIVATE"+" KEY-----\nMIIEvQIBADANBgkqhkiG9w0BAQEFAASC", "\n-----END")
	f.Fuzz(func(t *testing.T, before, after string) {
		if !utf8.ValidString(before + after) {
			return
		}
		values := []string{ask(before+" "+secret+" "+after, ask("\n"+secret))}
		if json.Valid([]byte(before)) && !strings.Contains(before, secret) {
			values = append(values, before)
		}
		for _, value := range values {
			redacted := redactor{}.redactJSON(value, maxNesting)
			isKept := strings.Count(redacted, secret) > strings.Count(before+"\n"+after, secret)
			if isKept || !json.Valid([]byte(redacted)) {
				t.Fatalf("%s became %s", value, redacted)
			}
		}
	})
}

// A damaged line in the file of erasures does not hide the next one.
func FuzzErasures(f *testing.F) {
	f.Add("7 12\nnonsense", uint64(1<<63), uint64(4096))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, damaged string, user, before uint64) {
		data := fmt.Appendf(nil, "%s\n%x %d\n", damaged, user, before)
		if err := os.WriteFile(filepath.Join(dir, erasuresFile), data, 0o600); err != nil {
			t.Fatal(err)
		}
		if list := readErasures(dir); !slices.Contains(list, erasure{order.OrgUser{User: user}, before}) {
			t.Fatalf("%q has the erasures %v", data, list)
		}
	})
}
