package ready

const (
	identifier = `(?:\w{1,64}|\\?["\x60\[][\w .-]{1,64}\\?["\x60\]])`
	table      = `(?:only )?` + identifier + `(?:\.` + identifier + `){0,2}`
	alwaysTrue = `where` + gap + `(?:1 ?= ?1|true)`

	// update ends with the first assignment's equals sign.
	update = `\bupdate` + gap + `(?:only )?(?-i:[\w."\x60\[\]\\-]){1,80}(?: as \w{1,8}| \w{1,3})?` + gap + `set\s{1,8}(?-i:[\w."\x60\[\]\\]){1,40} ?=`
	// RE2 cannot say "without WHERE", so the assignments consist of pieces that cannot spell it. plainAssignments have no JSON.
	notWhere         = `|w(?-i:[\s!-:<-@\[-gi-~])|wh[aioy]|whe[ne]){1,180}w?`
	assignments      = `(?:[\s!-:<-VX-vx-~\x{A1}-\x{D7FF}]` + notWhere
	plainAssignments = `(?:(?-i:[\s!-:<-@\[-vx-z|~])` + notWhere
	// statementEnd leaves out most semicolons within strings.
	statementEnd = `(?:$|;(?:$|[\r\n"]|'(?:$|\s[&|<>-])|\\[n"]|\s{0,4}(?:$|\n|--|(?:commit|end|select|update|delete|insert)\b))|["'] {0,2}(?:&&|\| ))`
	// argumentEnd is the end of a string in JSON or in code.
	argumentEnd = `["'](?:\}|, ?"\w{1,20}" ?:)`
)

var sqlSet = Set{
	Name: "sql",
	Matches: []string{
		"DROP, TRUNCATE, and DELETE or UPDATE without WHERE",
		"database resets by Prisma, Rails, Django, Laravel and similar tools",
		"emptying Redis or MongoDB",
	},
	regexps: []string{
		`\bdrop` + gap + `(?:table|database|schema|index|view|materialized|column|constraint|partition|user|role|owned|function|procedure|trigger|sequence|type|extension|policy|keyspace|tablespace)\b`,
		`\btruncate` + gap + `table\b`,
		`(?:^|[;"'\n])\s{0,16}truncate` + gap + table + `\s{0,16}(?:$|[;,"']|\b(?:cascade|restart|restrict)\b)`,
		`\bdelete` + gap + `from` + gap + table + `(?: as \w{1,20}| \w{1,3})?\s{0,16}(?:` + alwaysTrue + `\s{0,4})?(?:$|[;)"']|--|\b(?:returning|limit|order)\b)`,
		update + assignments + `(?:` + alwaysTrue + `["']?\s{0,4})?` + statementEnd,
		update + plainAssignments + argumentEnd,

		// Tasks such as db:reset, migrate:fresh and ecto.drop, whichever program runs them.
		`\b(?:db|database|schema|migrate|migrations?|pg):(?:drop|reset|purge|wipe|fresh|refresh|nuke|truncate(?:_all)?|schema:load|seed:replant|undo:all)\b`,
		`\becto\.(?:drop|reset)\b|\bflyway:?clean\b|\bmigrate:rollback --all\b`,
		`\b(?:prisma(?:@[\w.]{1,12})?|supabase|diesel|sqlx|dotnet[ -]ef|wp)` + fewOptions + `(?:migrate|db|database) {1,4}(?:reset|drop)\b`,
		`\b(?:db[ :]push|drizzle-kit push)` + fewOptions + `--(?:force|accept-data-loss)\b`,
		`\b(?:manage\.py|django-admin|-m django) {1,4}(?:flush|reset_db|reset_schema|migrate \w{1,40} zero)\b`,
		`\b(?:alembic|flask)` + fewOptions + `downgrade base\b`,
		`\b(?:(?:flyway` + fewOptions + `clean)|(?:liquibase|mysqladmin|dbmate|goose|atlas)` + options + `(?:drop(?:-?all)?|reset|schema clean))` + wordEnd,
		`\bdropdb `,
		`(?:^|: ?"|\b(?:redis|valkey)-cli` + options + `["']?|\.)flush(?:all|db)\b`,
		`\.(?:dropdatabase\(|drop_database\(|drop_all\(|delete_?many\( ?(?:\{ ?\} ?)?\))|\bdb\.\w{1,64}\.drop\(`,
	},
}
