//go:build unix

package term

import (
	"os"
	"testing"
)

func TestKeptLogin_RefusedIfTheGroupCanReadIt(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	c := &Command{Lookup: func(name string) (string, bool) { return home, name == "XDG_CONFIG_HOME" }}
	file, err := c.KeepLogin(KeptLogin{Server: "https://andon.example.com", Token: "secret"})
	if err == nil {
		err = os.Chmod(file, 0o640)
	}
	if err != nil {
		t.Fatal(err)
	}
	if kept, err := c.KeptLogin("https://andon.example.com"); err == nil || kept.Token != "" {
		t.Errorf("got %+v, %v", kept, err)
	}
}
