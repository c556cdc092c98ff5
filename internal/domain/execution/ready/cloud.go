package ready

const (
	kubectlDelete = `\b(?:kubectl|oc)` + options + `delete`
	// workload leaves out pods and jobs, which people delete every day and which controllers create again.
	workload = `(?:ns|namespaces?|projects?|pvc?|persistentvolume(?:claim)?s?|deploy(?:ments?)?|sts|statefulsets?|ds|daemonsets?|rs|replicasets?|` +
		`cj|cronjobs?|lws|leaderworkersets?|svc|services?|nodes?|crds?|customresourcedefinitions?|all)(?:\.[a-z.0-9]{1,30})?`

	// cloudProgram lists programs whose commands end with a noun and a verb, as in "gcloud projects delete".
	cloudProgram = `\b(?:gcloud|az|doctl|hcloud|oci|scw|linode-cli|fly(?:ctl)?|heroku|railway|vercel|firebase|supabase|neon(?:ctl)?|pscale|turso|wrangler|atlas|gh)`
	resource     = `(?:projects?|group|account|databases?|db|d1|firestore|cosmosdb|redis|(?:flexible-)?server|instances?|vm|droplet|clusters?|aks|tables?|keyvault|apps?|webapp|repo)`
)

var cloudSet = Set{
	Name: "cloud",
	Matches: []string{
		"terraform destroy and its equivalents",
		"deleting databases, projects, resource groups, clusters, machines, volumes or backups",
		"deleting buckets, Helm releases, or Kubernetes namespaces, services and workloads",
		"any other tool's subcommand such as delete or purge, and HTTP requests that delete",
	},
	regexps: []string{
		`\b(?:terraform|tofu|terragrunt|pulumi|cdk|cdktf)(?: -\S{1,80})?(?: run-all| run --all)?` + gap + `(?:apply` + options + `-)?destroy\b`,
		`\b(?:(?:pulumi|azd) down|(?:sst|serverless|sls) remove|(?:sam|railway) delete|(?:eksctl|kops) delete cluster|fly(?:ctl)? destroy)` + wordEnd,

		kubectlDelete + options + `(?:[a-z]{1,12},){0,4}(?:ns|namespaces?|pvc?|persistentvolume(?:claim)?s?)(?:[/,]|` + wordEnd + `)`,
		kubectlDelete + `(?: {1,4}(?:-n|-l|--namespace|--context) ` + argument + `| {1,4}--[a-z-]{1,16}(?:=` + argument + `)?){0,3} {1,4}(?:[a-z]{1,12},){0,4}` + workload + `(?:[/,]|` + wordEnd + `)`,
		kubectlDelete + fewOptions + `(?:(?:--all|-[fk]|--filename|--kustomize)(?:=|` + wordEnd + `)|` + workload + `/)`,
		`\bhelm(?: {1,4}-` + argument + `(?: ` + argument + `)?){0,3} {1,4}(?:uninstall|delete|del|un) `,

		`\b(?:s3|gsutil(?: -m)?|gcloud storage|bq) (?:rb\b|rm` + options + `(?:-r|--recursive)\b)|\bbq rm` + flags + ` -[dt]\b`,
		`\bdelete-(?:db-|db-cluster-)?(?:namespace|volume|bucket|backup|backup-vault|snapshot|recovery-point)` + wordEnd,
		`\baws` + options + `(?:delete-(?:(?:db|cache|global)-)?(?:instance|cluster|database|table|keyspace|replication-group|domain|file-system|stack|user-pool|hosted-zone|project|organization)|terminate-instances|close-account)` + wordEnd,
		cloudProgram + options + resource + `[ :](?:delete|destroy|remove|rm)` + wordEnd,
		`\bremove-(?:az(?:resourcegroup|sqldatabase|sqlserver|storageaccount|akscluster|vm)|rdsdb(?:instance|cluster)|s3bucket)\b`,
		`\b(?:namespace|volume|disk|bucket|backup|snapshot)s? ?(?:delete|destroy|remove|rm|prune)\b|\b(?:project|database|environment)delete\(`,
		`\b(?:compose` + fewOptions + `down` + fewOptions + `(?:-v|--volumes)|system prune` + fewOptions + `--volumes)\b`,
	},
}
