package engine

import "path"

// Withheld stands for the hash of a file with a secret, by which the secret could be guessed.
const Withheld = "secret"

// Mask returns a text with *** in the place of the run's secrets.
func (w Workspace) Mask(text string) string {
	if w.secrets != nil {
		text, _ = w.secrets.mask(text)
	}
	return text
}

// Withhold says that a file may hold a secret, before or after it is written. From now on, the
// events of the run about writing it have [Withheld] instead of its hashes.
func (w Workspace) Withhold(file string) {
	if w.secrets != nil {
		w.secrets.files.Store(path.Clean(file), true)
	}
}

// hash returns what an event says about a version of a file, see [Replaced].
func (s *secrets) hash(file, hash string) string {
	if len(hash) <= len(Withheld) { // there is no such version, or it is a link
		return hash
	}
	_, withheld := s.files.Load(path.Clean(file))
	if _, found := s.mask(hash); withheld || found > 0 {
		return Withheld
	}
	return hash
}
