package conversation

import (
	"bytes"
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"andon/internal/wire/jsonedit"
	"andon/internal/wire/scan"
)

func mustDecode[T any](t *testing.T, data []byte) (value T) {
	t.Helper()
	if err := json.Unmarshal(data, &value); err != nil {
		t.Fatalf("%s: %v", data, err)
	}
	return value
}

// An edit of a JSON text has the same effect as that edit of its decoded value.
func FuzzEditJSON(f *testing.F) {
	for _, seed := range []string{`{ "b":[1] , "a" : {"a":"}"} }`, `{"\u0061":null,"b":2}`, `{ }`, ` [ 1, "]" ,[2] ] `, `[]`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		s := scan.New(data)
		defer s.Free()
		s.Skip()
		if s.End() != nil {
			return
		}
		switch jsonedit.ReadKind(data) {
		case '{':
			checkObjectEdits(t, data)
		case '[':
			checkListEdits(t, data)
		}
	})
}

func checkObjectEdits(t *testing.T, data []byte) {
	type object = map[string]json.RawMessage
	want := mustDecode[object](t, data)
	if want["A"] != nil {
		return // The scanner refuses a name that differs only in case from the one that it looks for.
	}
	if got := jsonedit.ReadMember(data, "a"); !bytes.Equal(got, want["a"]) {
		t.Fatalf("read %s in %s", got, data)
	}
	want["a"] = []byte("true")
	if got := setMember(data, "a", "true"); !reflect.DeepEqual(mustDecode[object](t, got), want) {
		t.Fatalf("setting a member of %s gives %s", data, got)
	}
	delete(want, "a")
	if got := jsonedit.RemoveMember(data, "a"); !reflect.DeepEqual(mustDecode[object](t, got), want) {
		t.Fatalf("removing a member of %s gives %s", data, got)
	}
}

func checkListEdits(t *testing.T, data []byte) {
	type list = []json.RawMessage
	isRemoved := func(element json.RawMessage) bool { return len(element)%2 == 1 }
	edited := jsonedit.EditElements(data, func(element []byte) []byte {
		if isRemoved(element) {
			return nil
		}
		return element
	})
	got := jsonedit.AppendItem(edited, []byte("true"))
	want := append(slices.DeleteFunc(mustDecode[list](t, data), isRemoved), []byte("true"))
	if !reflect.DeepEqual(mustDecode[list](t, got), want) {
		t.Fatalf("editing %s gives %s", data, got)
	}
}

// More text in an error never hides an objection to signed state, and status 403 is never one.
func FuzzReadRejection(f *testing.F) {
	f.Add(`{"error":{"message":"Item with id 'rs_1' not found."}}`)
	f.Fuzz(func(t *testing.T, text string) {
		objection := []byte(text[:min(len(text), maxError/2)] + " Invalid `Thought_Signature`")
		if got := ReadRejection(http.StatusBadRequest, objection); !got.Signed || !got.fromGemini {
			t.Fatalf("%q is read as %+v", objection, got)
		}
		if ReadRejection(http.StatusForbidden, objection).Signed {
			t.Fatalf("%q with status 403 is about signed state", objection)
		}
		lower := strings.ToLower(text)
		if len(lower) < maxError/2 && ReadRejection(400, []byte(text)) != ReadRejection(400, []byte(lower)) {
			t.Fatalf("the case of %q matters", text)
		}
	})
}
