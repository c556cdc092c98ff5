package ready

const (
	git = `\bgit(?:\.exe)?(?: -` + inCommand + `{1,100})? {1,4}`
	// wholeTree is a path that names all files.
	wholeTree = quote + `?(?:\.{1,2}/?|(?:\./)?\*|:/)`
	// restoreFlags leaves out --staged, with which "git restore" keeps the files as they are.
	restoreFlags = `(?: {1,4}(?:(?:--source[= ]|-s )` + argument + `|--|-q|--quiet|--ours|--theirs)){0,3}`
)

var gitSet = Set{
	Name: "git",
	Matches: []string{
		"force pushes, rewriting all history, and deleting branches or stashes",
		"discarding all changes with reset --hard, clean -f, checkout, restore or switch",
	},
	regexps: []string{
		git + `push` + options + `(?:--force|--mirror|--delete|-[uq]?[fd][uq]?\b|[+:]\w)`,
		git + `reset` + options + `--hard\b`,
		git + `clean` + options + `(?:-[dxq]{0,3}f[fdxq]{0,3}|--force)\b`,
		git + `branch` + options + `(?:-[fr]?d[fr]?|--delete)\b`,
		git + `(?:checkout|switch|worktree remove)` + options + `(?:-q?f[qb]?|--force|--discard-changes)` + wordEnd,
		git + `checkout` + options + wholeTree + pathEnd,
		git + `restore` + restoreFlags + ` {1,4}` + wholeTree + restoreFlags + commandEnd,
		git + `restore` + fewOptions + `(?:(?:--worktree|-s?ws?)` + fewOptions + wholeTree + pathEnd + `|` + wholeTree + fewOptions + `(?:--worktree|-s?ws?)\b)`,
		git + `(?:stash (?:drop|clear)|reflog (?:expire|delete)|update-ref -d|filter-branch|filter-repo|gc` + flags + ` --prune=(?:now|all))\b`,
	},
}
