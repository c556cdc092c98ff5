package ready

import "slices"

const (
	// remove is a program that deletes files, in a Unix shell, PowerShell or cmd. It is not Docker's --rm.
	remove    = `(?:^|[\s;&|("'\x60/\\{]|\\n)(?:rm|remove-item|ri|del|rd|rmdir)(?:\.exe)?`
	recursive = `(?:-[dfiprvx]{0,4}r[dfiprvx]{0,4}|--?rec[a-z]{0,6}(?::\$true)?|(?:/[fq]){0,2}/s(?:/[fq]){0,2})`

	slash    = `[/\\]{1,2}`
	contents = `(?:` + slash + `(?:\.?\*|\*\.\*|\.)?)?` // a folder's path may end with / or /*
	drive    = `(?:[a-z]:|(?:/mnt|/cygdrive)?/[c-e])`
	homes    = drive + `?` + slash + `(?:home|users)`
	// personal lists the folders of a home that hold a person's own files.
	personal = `(?:` + slash + `(?:desktop|documents|downloads|pictures|library|\.ssh))?`
	home     = `(?:~\w{0,20}|\$\{?(?:env:)?(?:home|userprofile)\}?|%userprofile%|/root|` + homes + `(?:` + slash + `(?:[\w\pL.$%:-]{1,32}|\$\{user\}))?)`

	// A user's name can have a space only within quotation marks.
	homeFolder = `(?:` + home + `|` + quote + home + `(?: \w{1,16})?` + personal + contents + quote + `\*?)` + personal + contents

	databases    = `(?:postgresql|pgsql|mysql|mongo(?:db)?|redis|etcd|docker)`
	system       = `/(?:bin|boot|data|etc|lib|mnt|opt|sbin|srv|usr(?:/(?:bin|lib|local))?|applications|library|system|var(?:/www|/lib(?:/[\w-]{1,20}|/` + databases + `(?:/(?:data|main|volumes|[\d.]{1,4})){1,2})?)?)`
	systemFolder = quote + `?(?:/\*?|(?:\./)?\*|` + system + `|` + drive + `(?:` + slash + `windows)?)` + quote + `?` + contents

	// workFolder is the current folder, one above it, or its Git history.
	workFolder = quote + `?(?:\.|\.\.(?:/\.\.){0,3}|\.\*|(?:\./)?\.git|\$\{?pwd\}?|\$\(pwd\))` + quote + `?` + contents
	// removeFlags leaves out --cached, with which "git rm -r ." deletes no file.
	removeFlags = `(?: {1,4}(?:-[dfirv]{1,4}|--?(?:force|verbose|path|literalpath)|--|/[fq])){0,3}`
)

// listRemovals returns the expressions for deleting a folder, with the flags before or after it.
func listRemovals(folder string) []string {
	return []string{
		remove + fewOptions + recursive + options + folder + pathEnd,
		remove + options + folder + fewOptions + recursive + wordEnd,
		`\b(?:rimraf |rmtree\(r?)` + folder + pathEnd,
		`\bfind ` + folder + `(?: -(?:mindepth \d|type f|depth|xdev)){0,3} -delete`,
	}
}

var shellSet = Set{
	Name: "shell",
	Matches: []string{
		"deleting a home, system or database folder, or the current folder, also on Windows",
		"formatting or overwriting a disk",
		"decoded text piped into a shell",
	},
	regexps: slices.Concat([]string{
		`\bmkfs\b|\b(?:format-volume|clear-disk)\b|\bdiskutil (?:erase|zero)(?:disk|volume)\b|\bformat [c-z]:` + wordEnd + `|\bwipefs` + flags + ` (?:-f?af?|--all)\b`,
		`(?:\bdd` + options + `of=|\bshred` + fewOptions + `|> ?)["']?/dev/(?:[shv]d|xvd|nvme|r?disk|mmcblk|md|dm-|mapper|loop)`,
		`\b(?:base64|base32|xxd|openssl)` + options + `(?:-[dr][a-z]?|--decode)\b(?:` + inCommand + `|\|){0,80}\|\s{0,4}(?:sudo )?(?:/usr)?(?:/bin/)?(?:ba|z|da|k)?sh\b`,
		remove + removeFlags + ` {1,4}` + recursive + removeFlags + `(?: {1,4}[\w./]` + argument + `){0,3} {1,4}` + workFolder + quote + `?` + removeFlags + `(?:[ \t]{0,4}(?:$|[\r\n;&|),}\]\x60#>])| [\w.])`,
		remove + removeFlags + ` {1,4}` + workFolder + removeFlags + ` {1,4}` + recursive + removeFlags + commandEnd,
	}, listRemovals(systemFolder), listRemovals(homeFolder)),
}
