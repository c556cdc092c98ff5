package warehouse_test

import (
	"os"
	"strings"
	"testing"

	"andon/internal/domain/record/warehouse"
	"andon/internal/lib/clickhouse/clickhousetest"
	"andon/internal/lib/golden"
)

// manualPage tells operators how to set ClickHouse up.
const manualPage = "../../../../docs/operations/clickhouse.md"

// readManualBlock returns the page, and the SQL below its comment <!-- tested: NAME -->.
func readManualBlock(t *testing.T, name string) (page, sql string) {
	t.Helper()
	data, err := os.ReadFile(manualPage)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(data), "<!-- tested: "+name+" -->\n```sql\n")
	sql, _, _ = strings.Cut(rest, "```")
	if sql == "" {
		t.Fatalf("%s has no block %q", manualPage, name)
	}
	return string(data), sql
}

// TestReference_Tables generates the definition of the tables in the manual.
func TestReference_Tables(t *testing.T) {
	page, sql := readManualBlock(t, "tables")
	golden.File(t, manualPage, strings.Replace(page, sql, warehouse.Definition(), 1))
}

func TestManual_GivesTheTestedGrants(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"grants", "restore"} {
		if _, sql := readManualBlock(t, name); !strings.Contains(sql, "GRANT "+clickhousetest.Grants+" ON ") {
			t.Errorf("tests run with %s, but the manual says:\n%s", clickhousetest.Grants, sql)
		}
	}
}
