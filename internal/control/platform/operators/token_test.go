package operators

import (
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
)

func TestCreateToken_ChecksItsFields(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	lasting := func(life time.Duration) func(*api.NewToken) {
		return func(b *api.NewToken) { b.ExpiresIn = correction.Duration(life) }
	}
	for _, tc := range []struct {
		name   string
		change func(*api.NewToken)
		want   string
	}{
		{"no name", func(b *api.NewToken) { b.Name = "" }, "invalid_field name"},
		{"two lines", func(b *api.NewToken) { b.Name = "a\nb" }, "invalid_field name"},
		{"unknown owner", func(b *api.NewToken) { b.Operator = "bea" }, "invalid_field operator"},
		{"shortest life", lasting(leastTokenLife), "ok"},
		{"life too short", lasting(leastTokenLife - time.Second), "invalid_field expires_in"},
		{"longest life", lasting(mostTokenLife), "ok"},
		{"life too long", lasting(mostTokenLife + time.Second), "invalid_field expires_in"},
		{"two expiries", func(b *api.NewToken) { b.ExpiresAt = f.now.Add(time.Hour) }, "invalid_field expires_in"},
		{"time of expiry", func(b *api.NewToken) {
			b.ExpiresIn = 0
			b.ExpiresAt = f.now.Add(time.Hour)
		}, "ok"},
	} {
		body := newTokenBody("viewer")
		tc.change(&body)
		f.send(f.admin, "POST /tokens", body).expect(tc.name, tc.want)
	}
}

func TestCreateToken_CountsOnlyTheOwnersActiveTokens(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addPasswordUser("bea")
	f.addToken(bea.Token, "responder")
	f.advance(24 * time.Hour) // That token has expired.
	revoked := f.addToken(bea.Token, "responder")
	must(t, f.send(bea.Token, "DELETE /tokens/"+revoked.ID, nil).err)
	f.addToken(f.admin, "viewer")
	f.startSession("bea")
	for range maxAPITokens {
		f.addToken(bea.Token, "responder")
	}
	f.send(bea.Token, "POST /tokens", newTokenBody("responder")).expect("one more", "too_many_api_tokens")
}

func TestTokensAndSessions_OnlyAdministratorsReachThoseOfOthers(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addPasswordUser("bea")
	cem := f.addPasswordUser("cem")
	token := f.addToken(bea.Token, "responder").ID
	session := f.startSession("bea").ID
	for _, tc := range []struct{ name, caller, line, want string }{
		{"list own tokens by name", bea.Token, "GET /tokens?operator=bea", "ok"},
		{"list other tokens", cem.Token, "GET /tokens?operator=bea", "forbidden"},
		{"invalid cursor", bea.Token, "GET /tokens?after=x", "invalid_query after"},
		{"revoke another token", cem.Token, "DELETE /tokens/" + token, "not_found"},
		{"revoke another session", cem.Token, "DELETE /sessions/" + session, "not_found"},
		{"unknown token", f.admin, "DELETE /tokens/t-9", "not_found"},
		{"session as a token", f.admin, "DELETE /tokens/" + session, "not_found"},
		{"token as a session", f.admin, "DELETE /sessions/" + token, "not_found"},
		{"log out without a session", bea.Token, "DELETE /session", "invalid_field session"},
		{"revoke a token as an administrator", f.admin, "DELETE /tokens/" + token, "ok"},
		{"revoke it again", bea.Token, "DELETE /tokens/" + token, "ok"},
		{"revoke a session as an administrator", f.admin, "DELETE /sessions/" + session, "ok"},
	} {
		f.send(tc.caller, tc.line, nil).expect(tc.name, tc.want)
	}
}

func TestTokensAndSessions_AreListedByOwner(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	bea := f.addPasswordUser("bea")
	cem := f.addPasswordUser("cem")
	f.startSession("bea")
	f.advance(f.Logins.span.Idle) // That session has ended, but nothing has recorded it yet.
	for _, op := range []api.NamedOperator{bea, cem} {
		f.addToken(op.Token, "responder")
		f.startSession(op.Name)
	}
	for _, tc := range []struct {
		caller, query string
		want          []string
	}{
		{bea.Token, "", []string{"t-1", "s-2"}},
		{f.admin, "", nil},
		{f.admin, "?operator=cem", []string{"t-2", "s-3"}},
		{f.admin, "?operator=all", []string{"t-1", "t-2", "s-3", "s-2"}},
	} {
		var got []string
		for _, token := range decode[api.TokenList](f.send(tc.caller, "GET /tokens"+tc.query, nil)).Tokens {
			got = append(got, token.ID)
		}
		for _, session := range decode[api.SessionList](f.send(tc.caller, "GET /sessions"+tc.query, nil)).Sessions {
			got = append(got, session.ID)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%q: got %q, want %q", tc.query, got, tc.want)
		}
	}
}
