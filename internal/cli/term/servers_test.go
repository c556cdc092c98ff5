package term

import "testing"

func TestLogin_WithSeveralServers(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	env := Env{Lookup: func(name string) (string, bool) { return map[string]string{"HOME": home}[name], name == "HOME" }}
	const both = "https://a:7070,https://b:7070"
	if _, err := (&Command{Env: env}).KeepLogin(KeptLogin{Server: "https://a:7070", Addresses: both, Token: "session"}); err != nil {
		t.Fatal(err)
	}
	for _, server := range []string{"", both, "b:7070, a:7070"} {
		cl, err := (&Command{Env: env, server: server}).Reach()
		if err != nil || cl.Token != "session" || cl.Addresses() != both {
			t.Errorf("--server %q: %+v, %v", server, cl, err)
		}
	}
	for _, server := range []string{"https://b:7070/", "b:7070"} {
		cl, err := (&Command{Env: env, server: server}).Reach()
		if err != nil || cl.Token != "session" || cl.Addresses() != "https://b:7070" {
			t.Errorf("--server %q: %+v, %v", server, cl, err)
		}
	}
	if cl, err := (&Command{Env: env, server: "http://b:7070"}).Reach(); err != nil || cl.Token != "" {
		t.Errorf("without TLS: %+v, %v", cl, err)
	}
	if cl, err := (&Command{Env: env, server: "https://c:7070,https://d:7070"}).Reach(); err != nil || cl.Token != "" {
		t.Errorf("other servers: %+v, %v", cl, err)
	}
}
