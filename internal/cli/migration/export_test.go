package migration

// These names are for the tests that run commands through the entry point.

const (
	ImportBatchRows = importBatchRows
	ImportCreate    = importCreate
)

type ImportedRow = importedRow
