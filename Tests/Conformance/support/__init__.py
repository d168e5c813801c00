"""What the scripts share. Each folder of scripts has a link to this one, so a script imports from here wherever it is started."""
