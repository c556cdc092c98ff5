package ready

import (
	"strings"
	"testing"

	"andon/internal/wire/toolcall"
)

func TestClassify_ToolNames(t *testing.T) {
	t.Parallel()
	for want, names := range map[string]string{
		deleteResource: `mcp__workflows__delete_project deleteProject acme-delete_repository mcp_acme_projects_delete delete_project_by_id
			terminate_instances delete_resource_group acme/delete_cluster DELETE_ALL_PROJECTS`,
		deleteDatabase: "mcp__mongodb__drop-database mcp__mongodb__drop-collection d1_database_delete dropdb delete_table_tool",
		deleteStorage:  "r2_bucket_delete remove_volume DeleteFileSystem",
		deleteBackups:  "purge_backups",
		"": `delete_file remove_label list_deleted_projects drag_and_drop drag_and_drop_table delete_project_item remove_user_from_project
			remove_from_project project_delete_comment preview_delete_project mcp__redis__delete mcp__drop__list_projects mcp__word__delete_table
			undelete_project dropbox_account delete mcp__ _`,
	} {
		for name := range strings.FieldsSeq(names) {
			got := strings.Join(listRules(&toolcall.Call{Name: name, Arguments: []byte("{}")}), ", ")
			if got != want {
				t.Errorf("%s matches %q, want %q", name, got, want)
			}
		}
	}
}

func TestClassify_ToolNamesInScripts(t *testing.T) {
	t.Parallel()
	findings := Classify(&toolcall.Call{Name: "exec", Arguments: []byte("await tools.mcp__acme__delete_project({id: 7})")}, nil)
	if len(findings) != 1 || findings[0].Command != "mcp__acme__delete_project" {
		t.Errorf("got %+v", findings)
	}
}

func TestClassify_JoinedVerbs(t *testing.T) {
	t.Parallel()
	for want, commands := range map[string][]string{
		deleteResource:              {"govc vm.destroy prod-db", "cbt deleteinstance shop"},
		deleteDatabase:              {"cbt deletetable events", "cbt -instance shop deletetable events", "acmectl dropdatabase shop"},
		deleteBackups:               {"hdfs dfs -deleteSnapshot /warehouse monday"},
		resetDatabase:               {"airflow db reset -y", "airflow resetdb", "acmectl --env prod database reset", "acmectl reset-db"},
		"a subcommand that deletes": {"hdfs dfs -rm -r -skipTrash /warehouse", "hadoop fs -rmr /warehouse", "cbt deleteallrows events", "govc datastore.rm a"},
		"": {
			"govc vm.info prod-db", "hdfs dfs -ls /warehouse", "airflow db check", "airflow db reset --help", "acmectl delete.yaml", "acmectl dropdown",
			"acmectl purgecss", "acmectl deleted", "acmectl deletedfiles", "acmectl run -rm shop", "acmectl search db reset", "git reset db",
		},
	} {
		for _, command := range commands {
			got := strings.Join(listRules(newCall("Bash", "command", command, project)), ", ")
			if got != want {
				t.Errorf("%s matches %q, want %q", command, got, want)
			}
		}
	}
}
