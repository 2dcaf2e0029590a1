package language

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestConjunctsAreThePartsThatAllHaveToBeTrue(t *testing.T) {
	assert.Equal(t, []string{"a", `b != "none"`, "c || d"}, Conjuncts(`a && (b != "none" and (c || d))`))
	assert.Len(t, Conjuncts("a && b || c"), 1)
	assert.Len(t, Conjuncts("not (a && b)"), 1)
	assert.Nil(t, Conjuncts("a &&"))
}
