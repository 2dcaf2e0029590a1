package cli

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestExampleInAnErrorIsNotWrapped(t *testing.T) {
	const example = "\n    with:\n      message: this is a long line"
	assert.Equal(t, "a step looks\nlike this:"+example, wrapProse("a step looks like this:"+example, 14))
}
