package correction

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

const (
	anAccount = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
	aDevice   = "0d722b4b1f"
	aSession  = "ca846e15-6be7-4b10-8b6e-6829e99b9621"
)

func TestEndUserOfAText(t *testing.T) {
	for _, c := range []struct{ text, user, session string }{
		{"alice", "alice", ""}, {"", "", ""}, {"user_7", "user_7", ""}, {"{", "{", ""}, {"{}", "{}", ""},
		{`{"device_id":"` + aDevice + `","account_uuid":"` + anAccount + `","session_id":"` + aSession + `","later":[1]}`, anAccount, aSession},
		{`{"device_id":"` + aDevice + `","account_uuid":"","session_id":"` + aSession + `"}`, aDevice, aSession},
		{`{"session_id":"s"}`, `{"session_id":"s"}`, "s"},
		{`{"device_id":"a","device_id":"b"}`, `{"device_id":"a","device_id":"b"}`, ""}, // JSON readers disagree about this text
		{`{"device_id":7}`, `{"device_id":7}`, ""},
		{"user_" + aDevice + "_account_" + anAccount + "_session_" + aSession, anAccount, aSession},
		{"user_" + aDevice + "_account__session_" + aSession, aDevice, aSession},
		{"user_" + aDevice + "_session_" + aSession, "user_" + aDevice + "_session_" + aSession, ""},
	} {
		if user, session := EndUser(c.text); user != c.user || session != c.session {
			t.Errorf("%s: user %q, session %q", c.text, user, session)
		}
	}
}

// An account is one user in all its sessions. A correction for the whole text still reaches it,
// and an exception for the whole text does not spare it.
func TestUsersWithinATextAreReachedAndNotSpared(t *testing.T) {
	text := `{"device_id":"` + aDevice + `","account_uuid":"` + anAccount + `","session_id":"` + aSession + `"}`
	var q Request
	q.Model = "m1"
	q.AddVerified("")
	if session := q.AddUser(text); session != aSession || !slices.Equal(q.Users, []string{anAccount}) || !slices.Contains(q.Folded, text) || q.ClaimedUsers != 1 {
		t.Fatalf("%+v", q)
	}
	for _, c := range []struct {
		scope   Scope
		refuses bool
	}{
		{Scope{Users: []string{anAccount}}, true},
		{Scope{Users: []string{strings.ToUpper(anAccount)}}, true},
		{Scope{Users: []string{text}}, true},
		{Scope{Users: []string{aDevice}}, false},
		{Scope{When: fmt.Sprintf("users.exists(u, u.contains(%q))", anAccount)}, true},
		{Scope{When: fmt.Sprintf("user.contains(%q)", aSession)}, true},
		{Scope{When: `user == "bob"`}, false},
	} {
		var v Verdict
		p := compiled(t, []Correction{{ID: "c-1", Kind: Access, Params: Params{Mode: "block"}, Scope: c.scope, Reason: "t"}})
		if p.Decide(&q, At(at), &v); !v.Allowed() != c.refuses {
			t.Errorf("block of %+v: allowed %v", c.scope, v.Allowed())
		}
	}
	for _, spare := range []Scope{{Users: []string{text}}, {When: fmt.Sprintf("user.contains(%q)", aSession)}, {Users: []string{anAccount}}} {
		var v Verdict
		p := compiled(t, []Correction{{ID: "c-1", Kind: Access, Params: Params{Mode: "block"}, Scope: Scope{All: true}, Except: &spare, Reason: "t"}})
		if p.Decide(&q, At(at), &v); v.Allowed() {
			t.Errorf("spared by a claim: %+v", spare)
		}
	}
	// At most MaxUsers are decided on, each only once.
	for _, u := range []string{"a", "A", "a", "b", "c"} {
		q.AddUser(u)
	}
	if !slices.Equal(q.Users, []string{anAccount, "a", "A", "b"}) || q.ClaimedUsers != 4 || !slices.Equal(q.Sent, []string{text, "a", "A", "b"}) {
		t.Errorf("%+v", q)
	}
}

func compiled(t *testing.T, cs []Correction) *Policy {
	t.Helper()
	p, err := Compile(cs)
	if err != nil {
		t.Fatal(err)
	}
	return p
}
