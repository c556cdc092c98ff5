//go:build slow

package warehouse_test

import (
	"strings"
	"testing"

	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/clickhouse"
	"andon/internal/lib/clickhouse/clickhousetest"
)

func TestManual_SetUpBackUpAndRestore(t *testing.T) {
	t.Parallel()
	db := clickhousetest.New(t)
	name := db.Client.Database() + "_manual"
	address := strings.ReplaceAll(db.URL, db.Client.Database(), name)
	t.Cleanup(func() {
		clickhousetest.Exec(t, db.Client, "DROP DATABASE IF EXISTS "+name, "DROP DATABASE IF EXISTS "+name+"_restored", "DROP USER IF EXISTS "+name)
	})
	runBlock := func(client *clickhouse.Client, block string) {
		t.Helper()
		_, sql := readManualBlock(t, block)
		sql = strings.NewReplacer("andon", name, "PASSWORD", db.Password).Replace(sql)
		clickhousetest.Exec(t, client, strings.Split(strings.TrimSpace(sql), ";\n")...)
	}

	runBlock(db.Client, "grants")
	user := clickhousetest.Connect(t, address)
	runBlock(user, "tables")
	clickhousetest.Exec(t, user, "INSERT INTO requests (gateway) SELECT 'gw-1'", "INSERT INTO deliveries (gateway) SELECT 'gw-1'")
	runBlock(db.Client, "backup")
	runBlock(db.Client, "restore")

	// Andon must accept the operator's tables as they are.
	db.Deny("CREATE")
	db.Deny("ALTER")
	restored := clickhousetest.Connect(t, address+"_restored")
	if err := warehouse.New(restored).Migrate(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, table := range []string{"requests", "deliveries"} {
		clickhousetest.Exec(t, restored, "SELECT throwIf(count() != 1, 'the row of "+table+" was not restored') FROM "+table)
	}
}
