package api

// Codes maps the codes of problems to their status and title. Programs compare the codes, so
// they never change.
var Codes = map[string]code{
	"invalid_json":         {400, "The body is not valid JSON"},
	"unknown_field":        {400, "A field is not known"},
	"invalid_header":       {400, "A header is not valid"},
	"invalid_query":        {400, "The query is not valid"},
	"unauthenticated":      {401, "A valid operator token is needed"},
	"forbidden":            {403, "Your role does not allow this"},
	"unknown_route":        {404, "There is nothing at this address"},
	"not_found":            {404, "Not found"},
	"not_answered":         {504, "Not every gateway has answered"},
	"method_not_allowed":   {405, "The method is not allowed here"},
	"idempotency_conflict": {409, "The idempotency key was used for another request"},
	"not_in_force":         {409, "The correction is no longer in force"},
	"point_live":           {409, "The gateway is live"},
	"too_many_apps":        {409, "Too many applications"},
	"list_in_use":          {409, "The list is in use"},
	"list_shrinks":         {409, "Most of the list would be removed"},
	"in_custody":           {409, "The model is in custody"},
	"out_of_order":         {409, "A step before this one is missing"},
	"not_independent":      {409, "Another person has to do this"},
	"body_too_large":       {413, "The body is too large"},
	"invalid_field":        {422, "A field is not valid"},
	"unknown_model":        {422, "A model is not known"},
	"unknown_version":      {422, "No gateway has this version"},
	"unknown_list":         {422, "A list is not known"},
	"loosening":            {422, "This would loosen the correction"},
	"order_too_large":      {422, "The order would be too large"},
	"internal":             {500, "An unexpected error"},
	"ledger_unavailable":   {503, "The ledger cannot be written"},
	"ledger_unsure":        {503, "It is unknown whether the command was saved"},
	"unavailable":          {503, "Not available now"},
	"ledger_full":          {507, "The ledger's disk is full"},

	"not_authorised":  {403, "Your roles may not do this"},
	"approval_needed": {403, "Others have to agree first"},
	"approval_closed": {409, "The approval is no longer open"},
	"approval_twice":  {409, "You have answered already"},
	"approval_open":   {409, "The same approval is open already"},
	"limit_reached":   {403, "Another operator has to ratify or review first"},

	"no_plan":        {404, "There is no plan in force"},
	"plan_faulty":    {422, "The plan is not valid"},
	"plan_locks_out": {409, "No operator could be given a role any more"},
	"plan_changed":   {409, "Another version of the plan is in force now"},

	"own_finding":      {403, "You cannot waive a finding about yourself"},
	"too_many_waivers": {409, "Too many waivers are in force"},
	"waiver_over":      {409, "The waiver is no longer in force"},

	"login_failed":        {401, "The log-in failed"},
	"step_up_needed":      {403, "Confirm who you are"},
	"cross_origin":        {403, "The request comes from another site"},
	"operator_exists":     {409, "There is an operator of this name"},
	"enrolled":            {409, "Enrolled already"},
	"not_enrolled":        {403, "Enrol first"},
	"last_operator":       {409, "This is the last administrator"},
	"too_many_api_tokens": {409, "Too many API tokens"},
	"too_many_attempts":   {429, "Too many attempts"},
	"rate_limited":        {429, "Too many requests"},
	"oidc_failed":         {401, "The issuer's answer is not valid"},
	"oidc_unavailable":    {503, "The issuer cannot be reached"},

	"join_unavailable":   {409, "Gateways cannot join here"},
	"join_token_unknown": {403, "The join token is not known"},
	"join_token_used":    {403, "The join token was used"},
	"join_token_expired": {403, "The join token has expired"},
	"join_token_revoked": {403, "The join token was revoked"},
	"join_token_other":   {403, "The join token is for another gateway"},
	"credential_refused": {403, "The credential is refused"},
	"too_many_tokens":    {409, "Too many open join tokens"},

	"ca_rotating": {409, "The certificate authority is being replaced already"},
	"ca_in_use":   {409, "Gateways depend on the certificate authority"},
	"ca_last":     {409, "It is the only certificate authority"},

	"signer_unavailable": {503, "A signing key does not answer"},
	"signer_refused":     {422, "This key cannot sign orders"},
	"key_in_use":         {409, "The key signs already"},
	"key_withdrawn":      {409, "The key was withdrawn"},

	"incident_full":   {409, "The incident has reached a limit"},
	"field_changed":   {409, "Another operator has changed this"},
	"loses_sight":     {409, "Operators could no longer see the incident"},
	"attachment_gone": {410, "The file was removed"},
	"attachment_lost": {500, "The file cannot be read"},

	"invalid_playbook": {422, "The playbook is not valid"},
	"not_enforceable":  {422, "A correction cannot be enforced"},
	"run_exists":       {409, "The playbook runs already"},
	"run_state":        {409, "The run is at another step"},
	"bad_signature":    {422, "A signature is not valid"},

	"evidence_lost":    {500, "The evidence cannot be read"},
	"evidence_full":    {507, "There is no space for evidence"},
	"evidence_missing": {409, "There is no evidence document"},

	"unknown_caller": {401, "The key is not known"},

	"nothing_to_restore": {409, "There is nothing to restore"},
	"restoration_state":  {409, "The restoration is in another state"},
	"way_back_required":  {409, "Access has to return in stages"},
	"changed_since":      {409, "What is in force has changed meanwhile"},

	"too_many_concerns": {429, "Too many reports at once"},
	"unknown_receipt":   {404, "The receipt is not known"},

	"webhook_refused": {401, "The webhook's signature is not accepted"},

	"evaluation_refused": {409, "The regression case cannot be added or run"},
	"drill_refused":      {409, "The drill cannot start now"},

	"alert_busy": {409, "A test is running already"},

	"evidence_erased": {410, "The document was erased"},
	"too_many_holds":  {409, "Too many legal holds"},

	"not_recovered": {404, "No recovered item with this id waits for an operator"}, "list_changed": {409, "The list has changed since"},
}
