package order

import (
	"crypto/sha256"
	"strings"
	"testing"
)

// A gateway accepts a question about transcripts only from the control plane, and only if it is complete.
func FuzzTranscriptAsks(f *testing.F) {
	f.Add(`{"gateway":"gw-1","at":"2026-01-05T09:00:00Z","session":"run-17"}`)
	f.Add(`{"gateway":"gw-1","at":"2026-01-05T09:00:00Z","id":"a","page":0,"limit":5,"pattern":"rm"}`)
	f.Fuzz(func(t *testing.T, payload string) {
		read, err := OpenTranscriptAsk(signRaw(TypeTranscriptAsk, payload, control), trust)
		if err == nil && (read.Gateway == "" || len(read.Rebuild) == 0 && read.Session+read.Request == "") {
			t.Fatalf("accepted %+v", read)
		}
		search, err := OpenSearchAsk(signRaw(TypeSearchAsk, payload, control), trust)
		if err == nil && (search.Gateway == "" || search.ID == "") {
			t.Fatalf("accepted %+v", search)
		}
		for _, data := range [][]byte{[]byte(payload), signRaw(TypeTranscriptAsk, payload, emergency), signRaw(TypeSearchAsk, payload, emergency), signRaw(TypeOrder, payload, control)} {
			_, readError := OpenTranscriptAsk(data, trust)
			_, searchError := OpenSearchAsk(data, trust)
			if readError == nil || searchError == nil {
				t.Fatalf("accepted %s, which the control plane has not signed as such a question", data)
			}
		}
	})
}

// A sealed user ID opens as it was, and any other text leaves the pseudonym.
func FuzzSealedUser(f *testing.F) {
	f.Add("ann@acme.example", "AAAA")
	secret := []byte("secret of the pseudonyms")
	f.Fuzz(func(t *testing.T, user, damaged string) {
		key := Key{Hash: "hash", User: strings.TrimRight(user, "\x00")} // An ID has no control characters.
		sealed := key.SealUser(secret, "~7")
		if got := sealed.OpenUser(secret); got.User != key.User || got.SealedUser != "" {
			t.Fatalf("%q became %+v", key.User, got)
		}
		sealed.SealedUser = damaged
		if got := sealed.OpenUser(secret); got.User != "~7" || got.SealedUser != "" {
			t.Fatalf("%q opens as %+v", damaged, got)
		}
	})
}

// Each step of a first request is new. A retry has no new step, and input that is appended is always new.
func FuzzResendFilter(f *testing.F) {
	f.Add([]byte{0, 1, 3, 4, 3, 4, 1})
	f.Add([]byte{1, 2, 1, 8, 13, 9})
	kinds := []string{kindSystem, kindUser, "text", kindToolCall, "tool_result"}
	f.Fuzz(func(t *testing.T, choices []byte) {
		var sent []TranscriptStep
		for _, choice := range choices {
			s := TranscriptStep{Kind: kinds[choice%5], Call: []string{"", "a", "b"}[choice/5%3], Digest: sha256.Sum256([]byte{choice})}
			sent = append(sent, s)
		}
		var filter ResendFilter
		countNew := func(steps []TranscriptStep) (count int) {
			for _, s := range JoinSteps(steps, nil, RequestForm{}) {
				if filter.IsNew(&s) {
					count++
				}
			}
			return count
		}
		first := countNew(sent)
		retry := countNew(sent)
		longer := countNew(append(sent, TranscriptStep{Kind: kindUser, Digest: sha256.Sum256([]byte("more"))}))
		if first != len(sent) || retry != 0 || longer != 1 {
			t.Fatalf("of %d steps, %d are new at first, %d in a retry, and %d with one more", len(sent), first, retry, longer)
		}
	})
}
