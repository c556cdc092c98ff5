package ready

import (
	"strings"
	"testing"
)

// expectAfterStart is expectDeletion for a session whose start folder is known.
func expectAfterStart(t *testing.T, start, folder, command, want string) {
	t.Helper()
	call := newCall("Bash", "command", command, folder)
	call.Folders.Start = start
	got := strings.Join(listRules(call), ", ")
	if got != want {
		t.Errorf("%q in %q after a start in %q matches %q, want %q", command, folder, start, got, want)
	}
}

func TestDeletion_BelowTheStartFolder(t *testing.T) {
	t.Parallel()
	for want, commands := range map[string]string{
		"": `
rm -rf ../api/src/old
rm -rf ../api ../../docs/old
rm -rf ../*/old ../api/old-*
cd ../api && rm -rf src/old
rsync -a --delete dist/ /home/u17/code/shop/public`,
		removeCurrent: `
rm -rf ../web
cd ../api && rm -rf *`,
		outsideRule: `
rm -rf ..
rm -rf ../*
rm -rf ../w*
rm -rf "../$NAME"
rm -rf ~/code/shop
rm -rf ../../.git
rm -rf ../../.git/objects
rm -rf ../../.g*
rm -rf ../api/.git
rm -rf ../../../blog
rm -rf ../../../shop-old/src
ssh build7 'rm -rf ~/code/shop/parts/api/src'`,
	} {
		for _, command := range splitCommands(commands) {
			expectAfterStart(t, nestedProject, nestedProject+"/parts/web", command, want)
		}
	}
	expectAfterStart(t, `C:\code\shop`, `C:\code\shop\web`, "rm -rf ../api/src", "")
	expectAfterStart(t, "/home/u17/shop", "/home/u17/shop/web", "rm -rf ../api/src", "")
}

func TestDeletion_StartFolderThatIsNoProject(t *testing.T) {
	t.Parallel()
	for start := range strings.FieldsSeq("/ /home /home/u17 /home/u17/code /home/u17/Documents /var/www /srv /mnt/x") {
		folder := strings.TrimSuffix(start, "/") + "/a/b/shop"
		expectAfterStart(t, start, folder, "rm -rf ../blog", outsideRule)
	}
	expectAfterStart(t, "/home/u17/code/blog", nestedProject, "rm -rf ../blog/posts", outsideRule)
}

func TestDeletion_GuessedMonorepo(t *testing.T) {
	t.Parallel()
	for folder := range strings.FieldsSeq("~/code/shop/packages/web ~/shop/crates/web /app/packages/web ~/code/shop/apps/web") {
		expectDeletion(t, folder, "rm -rf ../api/src/old ../../libs/ui/old", "")
		expectDeletion(t, folder+"/src", "rm -rf ../test", "")
		for name := range strings.FieldsSeq(".. ../.. ../api ../api/* ../api/.git ../../.git ../../libs ../../papers/a/b") {
			if listRules(newCall("Bash", "command", "rm -rf "+name, folder)) == nil {
				t.Errorf("%s passes in %s", name, folder)
			}
		}
	}
	for folder := range strings.FieldsSeq("/var/www/apps/shop /srv/a/b/apps/shop /opt/packages/shop ~/packages/shop ~/Documents/apps/shop") {
		expectDeletion(t, folder, "rm -rf ../blog/uploads", outsideRule)
		expectDeletion(t, folder, "rm -rf ../../files/old", outsideRule)
	}
	expectDeletion(t, "/var/www/apps/shop", "rm -rf /var/www/files", outsideRule)
	expectDeletion(t, "~/Documents/apps/shop", "rm -rf ~/Documents/papers", outsideRule)
}
