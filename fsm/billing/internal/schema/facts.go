package schema

// Reasons for which the audit log leaves out a table, in addition to those of package facts.
const (
	ChargesReason   = "charges: the summary of a line has a correction, and the journal the money"
	ConnectorReason = "kept by the connector of a scheduler"
)
