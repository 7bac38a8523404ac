package engineparts

import (
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// PreviousSecret is a second signing secret of an imported endpoint. It is zero if there is none.
type PreviousSecret struct {
	Secret string
	Until  time.Time
}

// ImportedRow has the parts of an imported update that a patch cannot express.
type ImportedRow struct {
	Secret   string // replaces the current secret at once, unless it is empty
	Previous PreviousSecret
	Empty    []string // the settings for which the source has a column, but no value
	Sync     bool     // those settings get their defaults
}

// ImportPlan is a validated update. Its lists hold the names of settings.
type ImportPlan struct {
	Update  *storage.EndpointUpdate // with its expected Result
	Changed []string
	Kept    []string // empty in the row, but not at their defaults afterward
	Moved   []string // stored credentials that the row does not give, and that follow the URL to another origin

	// The row's secrets that the update puts into use. The others are empty.
	NewSecret, NewPrevious string
}
