#!/usr/bin/env bash
# Builds the programs with profile-guided optimization, into .build-optimized/programs. That folder has the layout of SwiftPM's.
#
# Swift compiles the sources once, to LLVM bitcode. clang compiles that twice: with counters for the training, and then with their profile.
# Each training gives a slightly different profile, so the result is kept while its inputs are unchanged. What was tested is then what ships.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "$0")/../.."
scratch=.build-optimized training=Tests/Benchmarks/training.py programs=(etcd etcdctl etcdutl)
# The system may have other versions of clang and llvm-profdata.
PATH=$(swiftc -print-target-info | sed -n 's/.*"runtimeResourcePath": "\(.*\)".*/\1/p')/../../bin:$PATH

# usage: inputs PROGRAM...      Prints the programs' bitcode, and the object files of their C code.
inputs() { for program; do xargs realpath --relative-to=. < "$scratch/release/$program.product/Objects.LinkFileList"; done | sort -u; }

# usage: inputs ... | outputs FOLDER
outputs() { sed -E "s,.*/(.*)\.build/(.*)\.bc$,$1/\1-\2.o,"; }

# usage: inputs ... | compile FOLDER FLAG...
compile() {
  local folder=$1 files
  shift
  rm -rf "$folder"
  mkdir "$folder"
  # The largest come first, so that all cores are busy until the end.
  files=$(grep '\.bc$' | xargs ls -S)
  paste <(outputs "$folder" <<< "$files") <(echo "$files") | xargs -P "$(nproc)" -n 2 clang -c -O2 -fPIE -ffunction-sections -fdata-sections "$@" -o
}

# usage: link FOLDER PROGRAM FLAG...
link() {
  local folder=$1 program=$2 list=$1/$2.product/Objects.LinkFileList
  shift 2
  mkdir "$folder/$program.product"
  inputs "$program" | outputs "$folder" > "$list"
  # Package.swift explains the multiple definitions. The hot functions are in sections named .text.hot, which must stay together.
  swiftc -static-stdlib -use-ld=lld "@$list" -o "$folder/$program" "$@" -Xclang-linker \
    "-Wl,--defsym=main=${program}_main,--allow-multiple-definition,--gc-sections,-z,nostart-stop-gc,-z,keep-text-section-prefix" \
    -l{ssl,crypto,lmdb,event_core,yaml}
}

# With --version, the linker's driver does nothing. SwiftPM still writes the list of its inputs.
WITHOUT_CLIENT=1 ONLY_TARGETS=${programs[*]} swift build -c release --static-swift-stdlib -debug-info-format none --scratch-path $scratch \
  --experimental-lto-mode thin -Xswiftc -Xclang-linker -Xswiftc --version
digest=$(inputs "${programs[@]}" | xargs cat packaging/optimized/* $training | sha256sum)
if grep -qsxF "$digest" $scratch/programs/digest; then exit; fi

echo "Compiling etcd with counters"
inputs etcd | compile $scratch/training -fprofile-generate
clang -c -Wall -Werror packaging/optimized/training_exit.c -o $scratch/training/exit.o
link $scratch/training etcd $scratch/training/exit.o -Xclang-linker -fprofile-generate -Xlinker --wrap=cshim_stop_exit

# Swift emits shared specializations in several modules. Their copies share counters, so a file that processes merge into would overflow.
# For the same reason, a copy may not match the profile, which is no cause for a warning.
echo "Training"
LLVM_PROFILE_FILE=$PWD/$scratch/training/%p.profraw SWIFT_ETCD=$PWD/$scratch/training/etcd /usr/bin/python3 $training
# Without --sparse, functions that the training does not reach, such as those of a restore, would be optimized for size.
llvm-profdata merge --sparse -o $scratch/training/profile $scratch/training/*.profraw

# A member at a low load spends much of its time on cache misses, so the hot blocks of code are packed together.
echo "Compiling the programs with the profile"
inputs "${programs[@]}" | compile $scratch/programs -fprofile-use=$scratch/training/profile -Wno-backend-plugin -fsplit-machine-functions \
  -mllvm -enable-ext-tsp-block-placement -mllvm -profile-summary-cutoff-hot=999000
for name in "${programs[@]}"; do link $scratch/programs "$name"; done
echo "$digest" > $scratch/programs/digest
