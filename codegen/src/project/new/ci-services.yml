      - name: check that the generated code is up to date
        run: topology generate --check
      # The steps of a language run only while the project has services in it.
      - uses: Swatinem/rust-cache@v2
        if: hashFiles('services/*/Cargo.toml')
      - uses: actions/setup-python@v5
        if: hashFiles('generated/python/tools/*')
        with:
          python-version: ${{ !hashFiles('.python-version') && '3.11' || '' }} # an empty version selects that file
      - uses: actions/setup-java@v4
        if: hashFiles('services/*/pom.xml')
        with: { distribution: temurin, java-version: 25, cache: maven }
      - name: run the tests of the manifest
        run: topology test --allow-empty
      - name: test the Rust services
        if: hashFiles('services/*/Cargo.toml')
        run: cargo test --locked
      - name: test the Python services
        if: hashFiles('generated/python/tools/*') && hashFiles('services/**/*.py', '!services/*/main.py')
        run: |
          topology build
          target/venv/bin/pytest || [ $? = 5 ] # 5: there are no tests
          target/venv/bin/mypy
      - name: test the Java services
        if: hashFiles('generated/java/reactor/pom.xml') && hashFiles('services/*/pom.xml')
        run: mvn --batch-mode --file generated/java/reactor/pom.xml test
      - name: start the system
        run: topology up --detach --wait
      # In this script, `topology topic produce` and `topology topic tail` reach the running system.
      - name: test the system
        if: hashFiles('tests/smoke.sh')
        run: sh tests/smoke.sh
      - name: stop the system
        if: always()
        run: topology down
