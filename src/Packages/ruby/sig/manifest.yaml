dependencies:
  - name: uri
