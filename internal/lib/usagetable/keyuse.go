package usagetable

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
)

// keepLatestUse ends a statement that inserts into andon_key_use.
const keepLatestUse = " ON CONFLICT (api_key) DO UPDATE SET last_ms = CASE WHEN excluded.last_ms > u.last_ms THEN excluded.last_ms ELSE u.last_ms END"

// buildKeyUpsert returns the statement that notes the last use of the API keys in some rows.
func (t *Table) buildKeyUpsert(rows []Row) Statement {
	last := map[string]int64{}
	for i := range rows {
		last[rows[i].APIKey] = max(last[rows[i].APIKey], rows[i].Last)
	}
	values := make([][2]any, 0, len(last))
	for key, at := range last {
		values = append(values, [2]any{key, at})
	}
	data, _ := json.Marshal(values, jsontext.AllowInvalidUTF8(true)) // With this option, strings and numbers cannot fail.
	sql := "INSERT INTO andon_key_use AS u SELECT value->>0, CAST(value->>1 AS bigint) FROM " + t.ArrayFunction() + "(?) WHERE true"
	return Statement{SQL: sql + keepLatestUse, Args: []any{string(data)}}
}

// ReadLastUses returns when the last request of each API key has ended, in Unix milliseconds. nil selects all keys.
func (t *Table) ReadLastUses(ctx context.Context, keys []string) (map[string]int64, error) {
	s := Statement{SQL: "SELECT api_key, last_ms FROM andon_key_use"}
	if keys != nil {
		s.SQL += " WHERE api_key IN (SELECT value->>0 FROM " + t.ArrayFunction() + "(?))"
		s.Args = []any{encodeNames(keys)}
	}
	last := map[string]int64{}
	var key string
	var at int64
	err := t.Query(ctx, s, []any{&key, &at}, func() { last[key] = at })
	return last, err
}
