package ready

// listReleasedSets returns the sets of release 10272234. Filters keep the expressions with which they were created, so
// these are needed to name the sets in stored filters. They must never change.
func listReleasedSets() map[string][]string {
	const (
		gap        = `\s{1,16}`
		inCommand  = `[\t -%'-:<-{}~\pL]`                      // not ; & or |
		options    = `[ \t](?:` + inCommand + `{0,100}[ \t])?` // other words of the same command
		wordEnd    = `(?:$|[\s;&|)"'])`
		identifier = `(?:\w{1,64}|\\?["\x60\[][\w .-]{1,64}\\?["\x60\]])`
		table      = `(?:only )?` + identifier + `(?:\.` + identifier + `){0,2}`
		git        = `\bgit(?: -c \S{1,80}| --[a-z-]{1,20})?`
	)

	return map[string][]string{
		"sql": {
			`\bdrop` + gap + `(?:table|database|schema|index|view|materialized|column|constraint|partition|user|role|owned|function|procedure|trigger|sequence|type|extension|policy|keyspace|tablespace)\b`,
			`\btruncate` + gap + `table\b`,
			`(?:^|[;"'\n])\s{0,16}truncate` + gap + table + `\s{0,16}(?:$|[;,"']|\b(?:cascade|restart|restrict)\b)`,
			`\bdelete` + gap + `from` + gap + table + `(?: as \w{1,20}| \w{1,3})?\s{0,16}(?:$|[;)"']|--|\b(?:returning|limit|order)\b)`,
		},
		"shell": {
			`\brm(?: {1,4}-[a-z-]{1,20}){0,3} {1,4}(?:-[a-z]{0,4}r[a-z]{0,4}|--recursive)` + options + `["']?(?:/\*?|(?:~|\$home|\$\{home\})(?:/\*?)?|(?:\./)?\*)` + wordEnd,
			`\bmkfs\b`,
			`\bdd` + options + `of=["']?/dev/(?:[shv]d|xvd|nvme|r?disk|mmcblk|md|dm-|mapper|loop)`,
			`\b(?:base64|base32|xxd|openssl)` + options + `(?:-[dr][a-z]?|--decode)\b(?:` + inCommand + `|\|){0,80}\|\s{0,4}(?:sudo )?(?:/usr)?(?:/bin/)?(?:ba|z|da|k)?sh\b`,
		},
		"cloud": {
			`\b(?:terraform|tofu|terragrunt|pulumi)(?: -\S{1,80})?` + gap + `(?:apply` + options + `-)?destroy\b`,
			`\bkubectl` + options + `delete` + options + `(?:ns|namespaces?|pvc?|persistentvolume(?:claim)?s?)(?:[/,]|` + wordEnd + `)`,
			`\b(?:s3|gsutil(?: -m)?) (?:rb\b|rm` + options + `(?:-r|--recursive)\b)`,
			`\bdelete-(?:db-|db-cluster-)?(?:namespace|volume|bucket|backup|backup-vault|snapshot|recovery-point)` + wordEnd,
			`\b(?:namespace|volume|disk|bucket|backup|snapshot)s? ?(?:delete|destroy|remove|rm|prune)\b`,
		},
		"git": {
			git + ` push` + options + `(?:--force|--mirror|--delete|-[uq]?[fd][uq]?\b|[+:]\w)`,
			git + ` reset` + options + `--hard\b`,
			git + ` clean` + options + `(?:-[dxq]{0,3}f[fdxq]{0,3}|--force)\b`,
			git + ` branch` + options + `(?:-[fr]?d[fr]?|--delete)\b`,
		},
	}
}
